package deploy

import (
	"context"

	"github.com/ringfence/ringfence/node/deploy/plan"
)

// markReader is a Node that knows whether the command setup has founded its cluster.
type markReader interface {
	ReadMark(context.Context) (bool, error)
}

// noteMark tells a change which defaults it has. The table's owner decides that, so that every
// command and the editor get the same. If it cannot tell, the deployment fails: a guess could make
// a Worker public.
func (s *Service) noteMark(ctx context.Context, c *plan.Change) (err error) {
	if n, ok := s.node.(markReader); ok && c != nil && c.Code != nil {
		c.Marked, err = n.ReadMark(ctx)
	}
	return err
}

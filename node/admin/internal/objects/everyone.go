package objects

import (
	"context"
	"iter"
	"time"

	"github.com/ringfence/ringfence/ring"
)

// everyoneTime is how long askEveryone waits. A page of the console must not wait for a dead node.
const everyoneTime = 2 * time.Second

// askEveryone sends a request to all members, and yields their responses as they arrive. here
// answers for this node. A member that refuses or does not answer in time yields nil.
func askEveryone[T any](ctx context.Context, s *Service, name string, body []byte,
	here func(context.Context, []byte) ([]byte, error)) iter.Seq2[ring.NodeID, *T] {
	type response struct {
		node ring.NodeID
		is   *T
	}
	return func(yield func(ring.NodeID, *T) bool) {
		ctx, cancel := context.WithTimeout(ctx, everyoneTime)
		defer cancel()
		members := s.members()
		responses := make(chan response, len(members))
		for _, m := range members {
			go func() {
				var b []byte
				var err error
				if m.ID == s.cfg.Node {
					b, err = here(ctx, body)
				} else {
					b, err = s.cfg.Peers().AskOften(ctx, m.ID, name, body)
				}
				is := new(T)
				if err != nil || decodeJSON(b, is) != nil {
					is = nil
				}
				responses <- response{m.ID, is}
			}()
		}
		for range members {
			if r := <-responses; !yield(r.node, r.is) {
				return
			}
		}
	}
}

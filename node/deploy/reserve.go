package deploy

import (
	"context"
	"crypto/rand"
	"slices"

	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/ring"
)

// ReserveClasses keeps names in the cluster for those classes that a Worker does not have yet.
// ForeseeClasses returns them.
func ReserveClasses(ctx context.Context, s Sender, worker string, classes []string) error {
	return askReserve(ctx, s, &request{Worker: worker, Reserve: &plan.Code{Exports: classes}})
}

// ReleaseClasses ends the reservations of a Worker. Their objects stay.
func ReleaseClasses(ctx context.Context, s Sender, worker string) error {
	return askReserve(ctx, s, &request{Worker: worker})
}

func askReserve(ctx context.Context, s Sender, q *request) error {
	d := &deployment{asker: asker{sender: s}}
	if err := d.checkMembers(ctx); err != nil {
		return err
	}
	for _, m := range d.members {
		if code := q.Reserve; code != nil {
			code.GoClasses = append(code.GoClasses, m.Classes...)
			code.Reserved = append(code.Reserved, m.Reserved...)
		}
	}

	_, err := d.ask(ctx, requestReserve, q)
	return err
}

// reserve answers requestReserve on the table's owner.
func (s *Service) reserve(ctx context.Context, at ring.ShardID, q *request) error {
	return s.update(ctx, at, func(t *plan.Table) error {
		if q.Reserve == nil {
			t.Release(q.Worker)
			return nil
		}
		return t.Reserve(q.Worker, q.Reserve, []byte(rand.Text()))
	})
}

// uploadedClasses returns the classes with objects from Cloudflare that no Worker has had yet.
func uploadedClasses(n plan.Names) []string {
	return slices.DeleteFunc(slices.Clone(n.OldIDs), func(name string) bool {
		_, isGiven := n.Classes[name]
		return isGiven
	})
}

// AnnounceDev tells commands that `dev` runs this node. Call it before the node is made.
func (f *Follower) AnnounceDev() { f.dev = true }

// IsDev reports whether `dev` runs the cluster.
func IsDev(ctx context.Context, s Sender) (bool, error) {
	r, err := (&asker{sender: s}).ask(ctx, requestMembers, &request{})
	if err != nil {
		return false, err
	}
	return slices.ContainsFunc(r.Members, func(m member) bool { return m.Dev }), nil
}

package admin

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/ringfence/ringfence/actor/host/stored"
	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/transport"
)

const (
	reachTime = time.Second // timeout of a ping
	hotTime   = 5 * time.Minute
	hotCalls  = 10 // refused calls that make an object hot
)

func (a *Admin) answerCheckup(ctx context.Context, _ []byte) ([]byte, error) {
	r, peers := a.cfg.Ring(), a.cfg.Peers()
	if r == nil || peers == nil {
		return nil, errForming
	}
	out := Checkup{Unreached: []string{},
		Hot: hot(a.cfg.Host.Tail().Kept(time.Now().Add(-hotTime)))}
	if out.AwaitsImport = a.awaitsImport(); a.cfg.Notices != nil {
		out.Notices = a.cfg.Notices()
	}
	ctx, cancel := context.WithTimeout(ctx, reachTime)
	defer cancel()
	var wg sync.WaitGroup
	var mu sync.Mutex
	for _, m := range r.Members() {
		if m.ID == a.cfg.Node {
			continue
		}
		wg.Go(func() {
			_, err := peers.Ask(ctx, m.ID, "ping", nil)
			if _, answered := transport.Answer(err); err == nil || answered {
				return // any response shows that it is reachable
			}
			mu.Lock()
			defer mu.Unlock()
			out.Unreached = append(out.Unreached, m.ID.String())
		})
	}
	wg.Wait()
	slices.Sort(out.Unreached)
	out.Now = time.Now().UTC()
	return encodeJSON(&out)
}

// awaitsImport returns an object of this node that waits for the end of an import, or "".
func (a *Admin) awaitsImport() string {
	for _, s := range a.Owned() {
		if r, _, ok := a.cfg.Host.Stored(s); ok {
			if id, err := stored.AwaitingImport(r); err == nil && !id.IsZero() {
				return id.String()
			}
		}
	}
	return ""
}

// hot returns up to ten hot objects, ordered by refused calls, highest first.
func hot(records []*tail.Record) []Hot {
	refused := map[string]int{}
	for _, r := range records {
		if r.Outcome == tail.Overloaded {
			refused[r.Class+"/"+r.Key]++
		}
	}
	out := []Hot{}
	for object, n := range refused {
		if n >= hotCalls {
			out = append(out, Hot{Object: object, Refused: n})
		}
	}
	slices.SortFunc(out, func(a, b Hot) int {
		return cmp.Or(cmp.Compare(b.Refused, a.Refused), cmp.Compare(a.Object, b.Object))
	})
	return out[:min(len(out), 10)]
}

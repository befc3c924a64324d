package ticket

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/store/shard"
)

// receipts is a shard that has nothing else.
type receipts map[string][]byte

func (r receipts) Get([]byte) ([]byte, bool, error) { return nil, false, nil }

func (r receipts) Scan(_, _ []byte, _ bool, fn func(key, value []byte) bool) error {
	for k, v := range r {
		fn([]byte(k), v)
	}
	return nil
}

// TestVerdictsAreTrue sends tickets late and repeatedly, while time passes and owners change. An
// owner that fails loses the batches that are not applied yet.
func TestVerdictsAreTrue(t *testing.T) {
	type sent struct {
		Ticket
		id        actor.ID
		order     int
		until     time.Duration
		ran, void bool
	}
	type batch struct {
		of     *sent
		writes []shard.Write
	}
	rng := rand.New(rand.NewPCG(1, 2))
	stored, latest, seen := receipts{}, map[actor.ID]int{}, map[Verdict]int{}
	b, _ := Open(1, stored)
	var all []*sent
	var unapplied []batch
	apply := func() {
		for _, x := range unapplied {
			if x.of.ran || x.of.void || x.of.order < latest[x.of.id] {
				t.Fatalf("%+v takes effect after change %d", x.of, latest[x.of.id])
			}
			x.of.ran, latest[x.of.id] = true, x.of.order
			for _, w := range x.writes {
				stored[string(w.Key)] = w.Value
			}
		}
		unapplied = nil
	}
	for now := time.Duration(0); now < 100_000; now++ {
		switch what := rng.IntN(1000); {
		case what < 2:
			unapplied = nil
			b, _ = Open(b.token+1, stored)
		case what < 100:
			apply()
		case what < 400 || len(all) == 0:
			s := &sent{id: actor.ID{Class: "C", Key: fmt.Sprint(rng.IntN(200))},
				order: len(all) + 1,
				until: now + time.Duration(rng.IntN(50))}
			s.Ticket = b.Issue(s.id, now, s.until-now)
			all = append(all, s)
		default:
			s := all[max(0, len(all)-1-rng.IntN([]int{5, 50, 5000}[rng.IntN(3)]))]
			verdict := b.Judge(s.id, s.Ticket, now)
			seen[verdict]++
			switch verdict {
			case Valid:
				if now >= s.until {
					t.Fatalf("%+v is valid at %d", s, now)
				}
				unapplied = append(unapplied, batch{s, b.Receipt(s.Ticket)})
				b.Use(s.id, s.Ticket)
			case Used: // the response waits for the batch
				apply()
				if !s.ran {
					t.Fatalf("%+v counts as used", s)
				}
			case Void:
				s.void = true
				if s.ran {
					t.Fatalf("%+v counts as void", s)
				}
			}
		}
	}
	if seen[Valid] == 0 || seen[Used] == 0 || seen[Void] == 0 || seen[Forgotten] == 0 {
		t.Errorf("verdicts: %v", seen)
	}
	if len(stored) > slots {
		t.Errorf("%d receipts", len(stored))
	}
	if v := b.Judge(all[0].id, Ticket{b.token + 1, 1}, 0); v != Ahead {
		t.Errorf("a ticket of a later owner: %v", v)
	}
}

func TestExpiredTicketsAreDropped(t *testing.T) {
	b, _ := Open(1, receipts{})
	for i := range 10_000 {
		b.Issue(actor.ID{Class: "C", Key: fmt.Sprint(i)}, time.Duration(i), 10)
	}
	if len(b.open) > 100 {
		t.Errorf("%d tickets are kept, and 10 are valid", len(b.open))
	}
}

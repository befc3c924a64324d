package backup

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// history runs a random life of a backup, and returns the first broken promise. Writers change and
// go on after they were replaced, logs get gaps, and one clock may be wrong. With loses, the bucket
// loses files too.
func history(t *testing.T, seed uint64) error {
	const keep = 3 * time.Hour
	m := newModel(t, seed, keep)
	ctx, loses := t.Context(), seed%3 == 0
	wrong := []*time.Duration{new(time.Duration), &m.nodesAhead, &m.bucketAhead,
		&m.nodesAhead}[seed%4]
	m.onPage = func() {
		m.write(m.rand.IntN(3))
		if m.rand.IntN(6) == 0 {
			m.round(m.w, time.Second, true)
		}
	}
	for range 60 {
		m.write(m.rand.IntN(1 + 30*m.rand.IntN(2)))
		m.round(m.w, time.Duration(1+m.rand.IntN(20))*time.Minute, m.rand.IntN(5) > 0)
		switch m.rand.IntN(14) {
		case 0:
			s := m.rand.IntN(modelShards)
			m.write(10)
			m.lost[s] = m.last(s)
		case 1:
			stale := m.w
			m.w = m.newWriter()
			for range m.rand.IntN(3) {
				m.write(5)
				m.round(stale, time.Second, true)
			}
		case 2:
			*wrong = time.Duration(m.rand.IntN(200)-100) * time.Hour
		case 3:
			all := m.paths("", "")
			if loses {
				damage := []func([]byte) []byte{remove, flipLast}[m.rand.IntN(2)]
				m.change(all[m.rand.IntN(len(all))], damage)
			}
		case 4, 5, 6:
			if err := m.w.Tidy(ctx); err != nil && !loses {
				return err
			}
		default:
			m.storeBases(m.w)
		}
	}
	b := m.open()
	sum, err := b.Summary(ctx)
	if err != nil {
		return err
	}
	for _, x := range m.moments {
		p, got, err := restore(ctx, b, When{name: x.Name})
		listed := b.has(x.Name) && slices.ContainsFunc(sum.Spans, func(s Span) bool {
			return s.First.Name.Number <= x.Name.Number && x.Name.Number <= s.Last.Name.Number
		})
		switch {
		case err == nil:
			for s, at := range p.Shards {
				if at.Index != x.at[s] {
					return fmt.Errorf("moment %v has shard %d at %d, want %d", x, s, at.Index,
						x.at[s])
				}
			}
			if err := m.differs(p, got); err != nil {
				return err
			}
		case loses:
		case listed:
			return fmt.Errorf("moment %v is listed, but: %w", x.Moment, err)
		case x.restorable && m.now-x.when <= keep:
			return fmt.Errorf("moment %v is promised, but: %w", x.Moment, err)
		}
	}
	if p, got, err := restore(ctx, m.open(), When{end: true}); err == nil {
		if err := m.differs(p, got); err != nil {
			return err
		}
	} else if !loses {
		return err
	}
	if !loses && len(sum.Notes) > 0 {
		return fmt.Errorf("the summary has notes: %q", sum.Notes)
	}
	return nil
}

func TestHistories(t *testing.T) {
	slowtest.Only(t)
	for seed := range uint64(slowtest.Pick(24, 200)) {
		if err := history(t, seed); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}

package backup

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store/backup/sweeptest"
	"github.com/ringfence/ringfence/store/shard"
)

func sweep(quick, least int) sweeptest.Sweep {
	return sweeptest.Sweep{Sample: slowtest.Sample, Quick: quick, Least: least}
}

// failingSource is a cluster whose replicas have failure points.
type failingSource struct {
	*model
	fault *sweeptest.Fault
}

func (c failingSource) ReadLog(ctx context.Context, s ring.ShardID, from shard.Position,
	to uint64) (Packed, shard.Position, error) {
	p, at, err := c.model.ReadLog(ctx, s, from, to)
	if err := c.fault.Check("read the log", fmt.Sprint(s)); err != nil {
		return Packed{}, at, err
	}
	return p, at, err
}

func (c failingSource) ReadPage(ctx context.Context, s ring.ShardID, after []byte,
	atLeast uint64) (Page, error) {
	p, err := c.model.ReadPage(ctx, s, after, atLeast)
	if err := c.fault.Check("read a page", fmt.Sprint(s)); err != nil {
		return Page{Index: p.Index}, err
	}
	return p, err
}

// takeOver starts the next writer above the failure points. Like a node, it tries again.
func (m *model) takeOver(f *sweeptest.Fault) error {
	m.token++
	cfg := m.config()
	cfg.Bucket = f.Bucket(m.bucket)
	cfg.Source = failingSource{m, f}
	cfg.HadFiles = func() bool { return len(m.moments) > 0 }

	w, err := NewWriter(m.t.Context(), cfg)
	if err != nil {
		var again error
		w, again = NewWriter(m.t.Context(), cfg)
		m.must(again)
	}
	m.w = w
	return err
}

// workHour writes, and does all that a node does with its writer. It continues after errors.
func (m *model) workHour() error {
	ctx := m.t.Context()
	m.write(15)
	m.now += time.Hour
	err := m.tryRound(ctx, m.w, true)
	for _, s := range m.w.Due() {
		err = errors.Join(err, m.w.StoreBase(ctx, s))
	}

	m.now += time.Second
	return errors.Join(err, m.tryRound(ctx, m.w, true), m.w.Tidy(ctx))
}

// checkMoments restores each restore point that was announced, and that retention must keep.
func (m *model) checkMoments() error {
	for _, x := range m.moments {
		if !x.restorable || m.now-x.when > m.keep {
			continue
		}

		b, err := Open(m.t.Context(), m.bucket, modelCluster)
		if err != nil {
			return err
		}
		p, got, err := restore(m.t.Context(), b, When{name: x.Name})
		if err != nil {
			return err
		}
		for s, at := range p.Shards {
			if at.Missing || at.Index != x.at[s] {
				return fmt.Errorf("at %v shard %d is %+v, want the index %d", x.Name, s, at, x.at[s])
			}
		}
		if err := m.differs(p, got); err != nil {
			return err
		}
	}
	return nil
}

// Two writers in turn store logs and base snapshots, and delete old files.
func TestFailedOperationSpoilsNoRestorePoint(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		sweep(10, 200).Run(t, func(f *sweeptest.Fault) {
			m := newModel(t, 1, 90*time.Minute)
			m.write(40)
			_ = f.During(func() (err error) { // any error may be reported
				for hour := range 4 {
					if hour%2 == 0 {
						err = errors.Join(err, m.takeOver(f))
					}
					err = errors.Join(err, m.workHour())
					if err := m.checkMoments(); err != nil {
						t.Errorf("in hour %d: %v", hour, err)
					}
				}
				return errors.Join(err, errors.Join(m.errors...))
			})

			m.must(m.workHour())
			if last := m.moments[len(m.moments)-1]; !last.restorable || last.when != m.now ||
				m.gaps > 0 {
				t.Errorf("the backup has %d gaps, and ends at %+v", m.gaps, last)
			}
			m.must(m.checkMoments())
			r, err := m.open().Verify(t.Context(), t.TempDir(), nil)
			if err != nil || len(r.Faults) > 0 {
				t.Errorf("verify finds %+v, %v", r, err)
			}
		})
	})
}

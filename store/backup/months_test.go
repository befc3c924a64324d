package backup

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/store/shard"
)

const oneDay = 24 * time.Hour

// mount is a directory as writers see it: the share, or the local disk below it.
type mount struct {
	share, below *bucket.Memory
	away, full   atomic.Bool
	unanswered   int // so many of the next files are stored, but the writer gets an error
}

func (d *mount) current() bucket.Bucket {
	if d.away.Load() {
		return d.below
	}
	return d.share
}

func (d *mount) String() string { return "mount" }

func (d *mount) Put(ctx context.Context, name string, data []byte) error {
	if d.full.Load() {
		return syscall.ENOSPC
	}
	if err := d.current().Put(ctx, name, data); err != nil || d.unanswered == 0 {
		return err
	}
	d.unanswered--
	return errors.New("the answer is lost")
}

func (d *mount) Get(ctx context.Context, name string, offset, length int64) ([]byte, error) {
	return d.current().Get(ctx, name, offset, length)
}

func (d *mount) List(ctx context.Context, dir string) ([]bucket.Entry, error) {
	return d.current().List(ctx, dir)
}

func (d *mount) Delete(ctx context.Context, name string) error {
	return d.current().Delete(ctx, name)
}

// life is a model whose writers use a mount. Readers always see the share.
type life struct {
	*model
	disk *mount
	// remembers says that the cluster knows of its earlier files. If it does not, what it
	// stores below the mount is lost.
	remembers bool
	acked     []taken
	landmark  Name
	promised  time.Duration // restore points from this time on have always been within the keep
}

func newLife(t testing.TB, seed uint64, keep time.Duration, remembers bool) *life {
	l := &life{model: newModel(t, seed, keep), remembers: remembers}
	l.disk = &mount{share: l.bucket, below: bucket.NewMemory()}
	l.disk.below.Now = l.bucket.Now
	l.must(l.restart())
	return l
}

// restart replaces the writer. After an error there is none.
func (l *life) restart() (err error) {
	l.token++
	cfg := l.config()
	cfg.Bucket, cfg.HadFiles = l.disk, func() bool { return l.remembers && len(l.acked) > 0 }
	cfg.Landmark = l.landmark
	l.w, err = NewWriter(l.t.Context(), cfg)
	return err
}

// step does what a node does in a round, and kills a writer that is stuck for longer than patience.
func (l *life) step(after, patience time.Duration) error {
	l.now += after
	l.promised = max(l.promised, l.now-l.keep)
	if l.w == nil {
		if err := l.restart(); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(l.t.Context(), patience)
	defer cancel()
	err := l.tryRound(ctx, l.w, true)
	for _, s := range l.w.Due() {
		if err == nil {
			err = l.w.StoreBase(ctx, s)
		}
	}
	if ctx.Err() != nil {
		return l.restart()
	}
	if err == nil && l.w.State().Lacking == 0 && (l.remembers || !l.disk.away.Load()) {
		l.acked = append(l.acked, l.moments[len(l.moments)-1])
		l.landmark = l.w.State().Landmark
	}
	return err
}

// work writes and takes a restore point every four hours.
func (l *life) work(d time.Duration) {
	l.t.Helper()
	for end := l.now + d; l.now < end; {
		l.write(10)
		l.must(l.step(4*time.Hour, time.Hour))
	}
}

// listTimes returns when each file of the share below a directory was stored.
func (l *life) listTimes(dir string, into map[string]time.Duration) map[string]time.Duration {
	entries, err := l.bucket.List(l.t.Context(), dir)
	l.must(err)
	for _, e := range entries {
		if e.Dir {
			l.listTimes(path.Join(dir, e.Name), into)
		} else {
			into[path.Join(dir, e.Name)] = e.Modified.Sub(epoch)
		}
	}
	return into
}

// tidy fails if a young file goes, or if an old one stays although the times are calm.
func (l *life) tidy(calm bool) error {
	before := l.listTimes("", map[string]time.Duration{})
	if err := l.w.Tidy(l.t.Context()); err != nil &&
		(calm || !errors.Is(err, ErrGone) && !errors.Is(err, ErrLost)) {
		return err
	}
	after := l.listTimes("", map[string]time.Duration{})
	for name, stored := range before {
		_, stays := after[name]
		age := l.now - stored
		if !stays && age <= l.keep || stays && calm && age > l.keep+2*oneDay {
			return fmt.Errorf("%s is %v old, keep %v; stays: %v", name, age, l.keep, stays)
		}
	}
	return nil
}

// check fails unless all that is promised is listed, and all that is listed restores exactly.
func (l *life) check() error {
	ctx, b := l.t.Context(), l.open()
	sum, err := b.Summary(ctx)
	l.must(err)
	if l.remembers && len(sum.Notes) > 0 {
		return fmt.Errorf("the list has notes: %q", sum.Notes)
	}
	chains, err := b.allChains(ctx)
	l.must(err)
	for _, x := range l.moments {
		listed := slices.ContainsFunc(sum.Spans, func(s Span) bool {
			return s.First.Name.Number <= x.Name.Number && x.Name.Number <= s.Last.Name.Number &&
				chainOf(chains, s.Last.Name).has(x.Name)
		})
		ways := []When{{name: x.Name}}
		if x.when >= l.promised &&
			slices.ContainsFunc(l.acked, func(a taken) bool { return a.Name == x.Name }) {
			ways = append(ways, When{time: x.Time})
			if !listed {
				return fmt.Errorf("%v was acknowledged, but is not in %v", x.Moment, sum.Spans)
			}
		}
		if !listed {
			continue
		}
		for _, when := range ways {
			p, got, err := restore(ctx, b, when)
			if err != nil {
				return fmt.Errorf("%v is listed, but: %w", x.Moment, err)
			}
			if !slices.EqualFunc(p.Shards, x.at,
				func(s ShardPoint, at uint64) bool { return s.Index == at }) {
				return fmt.Errorf("%v gives %v", x.Moment, p.Moment)
			}
			if err := l.differs(p, got); err != nil {
				return err
			}
		}
	}
	return nil
}

// disturb may begin or end a fault.
func (l *life) disturb(keep time.Duration) error {
	if l.rand.IntN(5) == 0 {
		l.disk.away.Store(false)
		l.disk.full.Store(false)
	}
	switch l.rand.IntN(40) {
	case 0, 1, 2:
		l.w = nil
	case 3: // the cluster is stopped
		l.w, l.now = nil, l.now+time.Duration(l.rand.IntN(60))*time.Hour
	case 4, 5: // a writer goes on after it was replaced
		if stale := l.w; stale != nil && !l.disk.full.Load() && l.restart() == nil {
			l.write(3)
			l.now += time.Second
			return l.tryRound(l.t.Context(), stale, true)
		}
	case 6:
		l.disk.away.Store(true)
	case 7: // the mount is late, on a node that has never missed it
		l.w, l.disk.below = nil, bucket.NewMemory()
		l.disk.below.Now = l.bucket.Now
		l.disk.away.Store(true)
	case 8:
		l.disk.full.Store(true)
		l.w, l.keep = nil, keep/time.Duration(1+l.rand.IntN(2))
	case 9, 10, 11:
		l.disk.unanswered = 1 + l.rand.IntN(3)
	case 12: // the writer dies before it learns that its file is stored
		l.disk.unanswered = 1
		return l.step(time.Minute, minPause/2)
	case 13:
		s := l.rand.IntN(modelShards)
		l.lost[s] = l.last(s)
	}
	return nil
}

// live runs 90 days, with faults in the first 75, and returns the first broken promise.
func (l *life) live() error {
	keep := l.keep
	l.work(oneDay)
	for n, outage := 0, -keep; l.now < 90*oneDay; n++ {
		l.onPage = nil
		switch l.now / (10 * oneDay) % 3 { // all shards are busy, or one, or none
		case 0:
			l.write(l.rand.IntN(20))
			l.onPage = func() { l.write(l.rand.IntN(2)) }
		case 1:
			l.commit(0, shard.Write{Key: []byte("a"), Value: []byte(l.now.String())})
		}
		var err error
		if l.now < 75*oneDay {
			err = l.disturb(keep)
		} else {
			l.disk.away.Store(false)
			l.disk.full.Store(false)
		}
		if l.disk.away.Load() || l.disk.full.Load() ||
			l.now-l.acked[len(l.acked)-1].when > oneDay/4 {
			outage = l.now
		}
		if err == nil {
			err = l.step(time.Duration(1+l.rand.IntN(360))*time.Minute, 10*time.Second)
		}
		if errors.Is(err, ErrGone) && l.disk.away.Load() {
			err = nil
		}
		// The first restore points after an outage need the base from before it, for the keep.
		if err == nil && l.w != nil && n%3 == 0 {
			err = l.tidy(l.now > outage+l.keep+oneDay)
		}
		if err == nil && n%12 == 0 {
			err = l.check()
		}
		if err != nil {
			return fmt.Errorf("after %v: %w", l.now, err)
		}
	}
	if last := l.acked[len(l.acked)-1]; l.now-last.when > oneDay {
		return fmt.Errorf("no restore point was acknowledged after %v", last.Moment)
	}
	return errors.Join(l.tidy(true), l.check())
}

func liveNinetyDays(t *testing.T, seed uint64) (err error) {
	synctest.Test(t, func(t *testing.T) {
		keep := []time.Duration{3 * oneDay, 7 * oneDay, 12 * time.Hour}[seed%3]
		err = newLife(t, seed, keep, seed%2 == 1).live()
	})
	return err
}

func TestNinetyDays(t *testing.T) {
	slowtest.Only(t)
	for seed := range uint64(slowtest.Pick(1, 12)) {
		if err := liveNinetyDays(t, seed); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

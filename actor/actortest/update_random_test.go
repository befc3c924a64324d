package actortest

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// The state of a document has another shape in each version: the text is under a key that only code
// of that version knows. "shape" holds the version, and "path" the upgrades that it went through.

type document struct {
	version int
	s       *actor.Storage
	wrong   func(format string, args ...any)
}

const versions = 4 // from 0, which has no StateVersion, to 3

func textKey(version int) string { return fmt.Sprint("text", version) }

func documentClass(version int, wrong func(string, ...any)) actor.Class {
	var opts []actor.ClassOption
	if version > 0 {
		opts = append(opts,
			actor.StateVersion(version, func(ctx context.Context, s *actor.State, from int) error {
				return upgradeDocument(ctx, s.Storage(), from, version, wrong)
			}))
	}
	return actor.Define("Document", func(ctx context.Context, s *actor.State) (*document, error) {
		d := &document{version, s.Storage(), wrong}
		return d, d.check(ctx)
	}, opts...)
}

func upgradeDocument(ctx context.Context, s *actor.Storage, from, to int,
	wrong func(string, ...any)) error {
	shape, stored, err := actor.Get[int](ctx, s, "shape")
	if err != nil {
		return err
	}
	if !stored || shape != from || from >= to {
		wrong("the upgrade from %d to %d found shape %d (%v)", from, to, shape, stored)
	}
	text, _, err := actor.Get[int](ctx, s, textKey(from))
	if err != nil {
		return err
	}
	path, _, err := actor.Get[[]int](ctx, s, "path")
	if err != nil {
		return err
	}
	if _, err := s.Delete(ctx, textKey(from)); err != nil {
		return err
	}
	return s.PutMany(ctx, map[string]any{"shape": to, textKey(to): text, "path": append(path, to)})
}

// check checks that what is stored has the shape that this code knows.
func (d *document) check(ctx context.Context) error {
	shape, stored, err := actor.Get[int](ctx, d.s, "shape")
	if err == nil && stored && shape != d.version {
		d.wrong("code of version %d reads state of version %d", d.version, shape)
	}
	return err
}

// Write adds to the text, and sets an alarm if wake is positive.
func (d *document) Write(ctx context.Context, wake int) error {
	n, _, err := actor.Get[int](ctx, d.s, textKey(d.version))
	if err != nil {
		return err
	}
	if wake > 0 {
		err = d.s.SetAlarm(ctx, time.Now().Add(time.Duration(wake)*time.Second))
	}
	return errors.Join(err,
		d.s.PutMany(ctx, map[string]any{"shape": d.version, textKey(d.version): n + 1}))
}

func (d *document) Read(ctx context.Context) (int, error) {
	n, _, err := actor.Get[int](ctx, d.s, textKey(d.version))
	return n, err
}

func (d *document) Erase(ctx context.Context) error { return d.s.DeleteAll(ctx) }

func (d *document) Alarm(ctx context.Context, _ actor.AlarmInfo) error { return d.check(ctx) }

// library has a few documents in one shard, which moves from build to build.
type library struct {
	rnd     *rand.Rand
	docs    []*Object[*document]
	version int
	problem string
}

func (l *library) wrong(format string, args ...any) {
	if l.problem == "" {
		l.problem = fmt.Sprintf(format, args...)
	}
}

func (l *library) stored(d *Object[*document], key string, into any) bool {
	v, ok := d.Stored()[key]
	if ok {
		if err := v.Decode(into); err != nil {
			l.wrong("%v", err)
		}
	}
	return ok
}

// step does one thing that can happen in a cluster.
func (l *library) step(ctx context.Context) {
	d := l.docs[l.rnd.IntN(len(l.docs))]
	switch l.rnd.IntN(12) {
	case 0, 1:
		l.update(l.rnd.IntN(versions))
	case 2:
		d.Move()
	case 3:
		d.MoveAt(1 + l.rnd.IntN(8))
	case 4:
		d.FailCommit()
	case 5:
		d.Evict()
	case 6:
		d.Advance(time.Second)
	default:
		l.call(ctx, d)
	}
}

func (l *library) update(version int) {
	l.version = version
	next := Update[*document](l.docs[0], documentClass(version, l.wrong))
	for _, d := range l.docs {
		d.w = next.w
	}
}

// call checks that a document can be called if, and only if, its state is not newer than the code.
func (l *library) call(ctx context.Context, d *Object[*document]) {
	synctest.Wait()
	shape := 0
	l.stored(d, "shape", &shape)
	var err error
	switch l.rnd.IntN(6) {
	case 0:
		err = d.Call(ctx, "Erase", nil, nil)
	case 1:
		_, err = actor.Call[int](ctx, d, "Read", nil)
	default:
		err = d.Call(ctx, "Write", l.rnd.IntN(3), nil)
	}
	synctest.Wait()
	switch newer := errors.Is(err, actor.ErrNewerState); {
	case newer != (shape > l.version):
		l.wrong("a call of version %d to state of version %d: %v", l.version, shape, err)
	case err != nil && !newer && !errors.Is(err, actor.ErrMoved) &&
		!errors.Is(err, actor.ErrConstructor):
		l.wrong("a call of version %d to state of version %d: %v", l.version, shape, err)
	}
	var path []int
	if l.stored(d, "path", &path) &&
		(!slices.IsSorted(path) || len(slices.Compact(slices.Clone(path))) < len(path)) {
		l.wrong("upgrades took effect in the order %v", path)
	}
}

// finish takes everything to the newest build. All documents must be served there, and no alarm may
// be lost.
func (l *library) finish(ctx context.Context) {
	l.docs[0].MoveAt(0)
	l.docs[0].w.s.mu.Lock()
	l.docs[0].w.s.faults.failCommit = false
	l.docs[0].w.s.mu.Unlock()
	l.update(versions - 1)
	l.docs[0].Advance(3 * time.Minute)
	for _, d := range l.docs {
		if at, ok := d.NextAlarm(); ok {
			l.wrong("the alarm of %v did not fire; it is set to %v", d.ID(), at)
		}
		l.call(ctx, d)
	}
}

// history runs a random history and returns what went wrong, if anything.
func history(t *testing.T, seed uint64) string {
	l := &library{rnd: rand.New(rand.NewPCG(seed, 1))}
	synctest.Test(t, func(t *testing.T) {
		first := New[*document](t, documentClass(0, l.wrong), "0",
			Logger(slog.New(slog.DiscardHandler)))
		l.docs = append(l.docs, first)
		for i := range 3 {
			l.docs = append(l.docs,
				&Object[*document]{&ref{first.w,
					actor.ID{Class: "Document", Key: fmt.Sprint(i + 1)}}, first.w})
		}
		for i := 0; i < 40 && l.problem == ""; i++ {
			l.step(t.Context())
		}
		if l.problem == "" {
			l.finish(t.Context())
		}
	})
	return l.problem
}

// TestOldCodeNeverReadsNewState tests C-99 and C-100. Builds come and go in any order, owners die,
// and batches are lost. Each document must be upgraded once to each version, and older code must
// never see it.
func TestOldCodeNeverReadsNewState(t *testing.T) {
	for seed := range slowtest.Pick[uint64](60, 200) {
		if problem := history(t, seed); problem != "" {
			t.Fatalf("seed %d: %s", seed, problem)
		}
	}
}

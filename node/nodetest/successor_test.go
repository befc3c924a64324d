package nodetest

import (
	"context"
	"errors"
	"os"
	"path"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node"
	"github.com/ringfence/ringfence/node/wiring"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store/backup"
	"github.com/ringfence/ringfence/store/backup/backuptest"
	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/store/restore"
)

// line is the way from one site to the bucket.
type line struct {
	bucket.Bucket
	isCut atomic.Bool
	delay atomic.Int64
}

func (l *line) cross(ctx context.Context) error {
	if l.isCut.Load() {
		<-ctx.Done()
	}
	return sleep.For(ctx, time.Duration(l.delay.Load()))
}

func (l *line) Put(ctx context.Context, name string, data []byte) error {
	if err := l.cross(ctx); err != nil {
		return err
	}
	return l.Bucket.Put(ctx, name, data)
}

func (l *line) List(ctx context.Context, dir string) ([]bucket.Entry, error) {
	if err := l.cross(ctx); err != nil {
		return nil, err
	}
	return l.Bucket.List(ctx, dir)
}

// payer pays each second: in an alarm, and in a message that this sends.
type payer struct {
	s        *actor.State
	payments *atomic.Int64
}

func (p *payer) Begin(ctx context.Context) error {
	return p.s.Storage().SetAlarm(ctx, time.Now().Add(time.Second))
}

func (p *payer) Alarm(ctx context.Context, _ actor.AlarmInfo) error {
	p.payments.Add(1)
	return p.Begin(ctx)
}

// Post sends a message that waits until Pay succeeds.
func (p *payer) Post(ctx context.Context) error {
	return p.s.Send(ctx, actor.ID{Class: "Payer", Key: "other"}, "Pay", nil)
}

func (p *payer) Pay(context.Context) error {
	p.payments.Add(1)
	return nil
}

// site is a cluster with its own line to a shared bucket, and its own count of effects.
type site struct {
	*Cluster
	line     line
	payments atomic.Int64
	keys     []string
}

func newSite(t *testing.T, files bucket.Bucket, keys ...string) *site {
	s := &site{line: line{Bucket: files}, keys: keys}
	s.Cluster = &Cluster{t: t, bucket: &s.line, classes: []actor.Class{actor.Define("Payer",
		func(_ context.Context, state *actor.State) (*payer, error) {
			return &payer{state, &s.payments}, nil
		})}}
	s.prepare = func(m *member) []actor.Class {
		m.cfg.BackupKeyFiles, m.cfg.BackupEvery = s.keys, 5*time.Second
		return nil
	}
	return s
}

func startSite(t *testing.T, files bucket.Bucket, nodes int, keys ...string) *site {
	s := newSite(t, files, keys...)
	s.form(nodes, 3)
	s.call("Begin")
	s.awaitPoint()
	return s
}

func (s *site) call(method string) {
	s.t.Helper()
	_, err := actor.Call[any](s.t.Context(), s.client.Object("Payer", "p"), method, nil)
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *site) awaitPoint() {
	s.t.Helper()
	if _, err := s.bookmark(0, time.Minute); err != nil {
		s.t.Fatal(err)
	}
}

func (s *site) findID() ring.ClusterID { return wiring.Of(s.members[0].n).Ring().Cluster() }

// restore starts another site on the newest restore point.
func (s *site) restore(t *testing.T, cfg restore.Config) *site {
	next := newSite(t, s.line.Bucket, s.keys...)
	keys, _ := backup.ReadKeys(s.keys...)
	cfg.Bucket = backup.WithKeys(s.line.Bucket, keys)
	next.startRestored(t, cfg)
	next.awaitPoint()
	return next
}

func (s *site) wantRunning(after time.Duration) {
	s.t.Helper()
	time.Sleep(after)
	for i, m := range s.members {
		select {
		case <-m.done:
			s.t.Fatalf("node %d has ended: %v", i, m.err)
		default:
		}
	}

	before := s.payments.Load()
	time.Sleep(3 * time.Second)
	if s.payments.Load() == before {
		s.t.Fatal("the site runs no alarm")
	}
}

func (s *site) wantReplaced(by ring.ClusterID, within time.Duration) {
	s.t.Helper()
	deadline := time.After(within)
	for i, m := range s.members {
		select {
		case <-m.done:
		case <-deadline:
			s.t.Fatalf("node %d still runs", i)
		}
		if !errors.Is(m.err, node.ErrReplaced) || !strings.Contains(m.err.Error(), by.String()) {
			s.t.Fatalf("node %d has ended with: %v", i, m.err)
		}
		m.err = nil
	}
}

func (s *site) launchAll() {
	for i, m := range s.members {
		s.waitEnded(i, m)
		if m.killed.Load() {
			m.restore()
			m.host.Plug()
		}
		s.run(m)
	}
}

func TestReplacedClusterStandsDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := startSite(t, bucket.NewMemory(), 3)
		a.line.isCut.Store(true)
		b := a.restore(t, restore.Config{Replace: true})
		a.wantRunning(30 * time.Second) // this is not a lease

		a.line.isCut.Store(false)
		a.wantReplaced(b.findID(), 20*time.Second)
		a.line.isCut.Store(true)
		for _, m := range a.members {
			m.wired().Machine = m.nodeMachine() // without the bucket
			if _, err := node.New(m.cfg); !errors.Is(err, node.ErrReplaced) {
				t.Fatalf("a restart: %v", err)
			}
			m.cfg.IgnoreSuccessors = []string{b.findID().String()}
		}
		b.wantRunning(0)

		// The remedy works, and outlasts its flag.
		a.line.isCut.Store(false)
		for range 2 {
			a.launchAll()
			a.wantRunning(25 * time.Second)
			for i, m := range a.members {
				a.Kill(i)
				m.cfg.IgnoreSuccessors = nil
			}
		}
	})
}

func TestRestoreOfAReplacedClusterReplacesItsLastSuccessor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := startSite(t, bucket.NewMemory(), 1)
		first := a.findID().String()
		a.Kill(0)
		running := a.restore(t, restore.Config{Replace: true})
		time.Sleep(2 * time.Minute)

		for range 2 {
			doubt, id := "", running.findID().String()
			next := a.restore(t, restore.Config{Cluster: first, Replace: true,
				Confirm: func(why string) error { doubt = why; return nil }})
			if !strings.Contains(doubt, id+" has written") {
				t.Errorf("the question is %q, want one about %s", doubt, id)
			}
			running.wantReplaced(next.findID(), 20*time.Second)
			running = next
		}

		a.launchAll()
		select {
		case <-a.members[0].done:
		case <-time.After(20 * time.Second):
			t.Fatal("the first cluster runs again")
		}
		if m := a.members[0]; errors.Is(m.err, node.ErrReplaced) {
			m.err = nil
		}
		running.wantRunning(30 * time.Second)
		if got, err := backup.FindLatest(t.Context(), a.line.Bucket); got != running.findID().String() {
			t.Errorf("the next restore would take %q: %v", got, err)
		}

		a.restore(t, restore.Config{Cluster: first, Hold: true}) // a copy replaces nothing
		running.wantRunning(30 * time.Second)
	})
}

// TestReturningSiteRunsNoWork has a site that was off during the takeover, and a slow bucket.
func TestReturningSiteRunsNoWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := startSite(t, bucket.NewMemory(), 1)
		a.Kill(0)
		b := a.restore(t, restore.Config{Replace: true})

		before := a.payments.Load()
		a.line.delay.Store(int64(2 * time.Second))
		a.launchAll()
		a.wantReplaced(b.findID(), 20*time.Second) // a look takes up to nine listings
		if n := a.payments.Load() - before; n > 0 {
			t.Errorf("the old site has paid %d times", n)
		}
	})
}

func TestReturningSiteRunsNoWorkAfterAnErrorOfTheBucket(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var forbidden atomic.Value
		files := bucket.NewMemory()
		files.Before = func(_ context.Context, op, name string) error {
			if op == "list" && forbidden.CompareAndSwap(name, "-") {
				return errors.New("slow down")
			}
			return nil
		}
		a := startSite(t, files, 1)
		a.Kill(0)
		b := a.restore(t, restore.Config{Replace: true})
		id := b.findID()
		b.Kill(0)

		before := a.payments.Load()
		forbidden.Store(id.String() + "/log")
		a.launchAll()
		a.wantReplaced(id, 10*time.Second)
		if n := a.payments.Load() - before; n > 0 || forbidden.Load() != "-" {
			t.Errorf("the old site has paid %d times, with %q", n, forbidden.Load())
		}
	})
}

func TestWorkBeginsWithoutTheBucket(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := startSite(t, bucket.NewMemory(), 1)
		a.Kill(0)
		a.line.isCut.Store(true)
		before := a.payments.Load()
		a.launchAll()
		a.await(0)
		a.call("Post")
		time.Sleep(5 * time.Second)
		if a.payments.Load() != before {
			t.Error("work has not waited")
		}
		a.wantRunning(5 * time.Second)
	})
}

func writeKey(t *testing.T) string {
	key, _ := backup.GenerateKey()
	path := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(path, []byte(key), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// copyFiles adds the files below dir that to lacks.
func copyFiles(t *testing.T, from, to bucket.Bucket, dir string) {
	entries, err := from.List(t.Context(), dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		name := path.Join(dir, e.Name)
		if e.Dir {
			copyFiles(t, from, to, name)
			continue
		}
		data, err := from.Get(t.Context(), name, 0, e.Size)
		if err != nil {
			t.Fatal(err)
		}
		_ = to.Put(t.Context(), name, data) // it refuses a file that exists
	}
}

// successorLook is the time in which a running cluster sees a claim.
const successorLook = 12 * time.Second

// rehearseInCopy takes over in a copy of a site's bucket. It pauses before and after that.
func rehearseInCopy(t *testing.T, a *site, before, after time.Duration) {
	files := bucket.NewMemory()
	copyFiles(t, a.line.Bucket, files, "")
	time.Sleep(before)
	newSite(t, files, a.keys...).restore(t, restore.Config{Replace: true}).Kill(0)
	time.Sleep(after)
	copyFiles(t, files, a.line.Bucket, "")
}

// TestReturningSiteHeedsASuccessorThatHasEnded has a site that was cut off, and wrote its last file
// into the outage.
func TestReturningSiteHeedsASuccessorThatHasEnded(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a := startSite(t, bucket.NewMemory(), 1)
		a.line.isCut.Store(true)
		time.Sleep(2 * time.Minute)
		b := a.restore(t, restore.Config{Replace: true})
		id := b.findID()
		b.Kill(0)

		time.Sleep(5 * time.Minute)
		a.line.isCut.Store(false)
		a.wantReplaced(id, 20*time.Second)
	})
}

// An idle cluster has no file that the rehearsal lacks, so it must write one.
func TestIdleClusterTellsASuccessorFromARehearsal(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a := newSite(t, bucket.NewMemory())
		a.form(3, 3)
		a.awaitPoint()
		rehearseInCopy(t, a, 0, 0)
		time.Sleep(successorLook)
		a.call("Begin")
		a.wantRunning(2 * time.Minute)

		b := a.restore(t, restore.Config{Cluster: a.findID().String(), Replace: true})
		a.wantReplaced(b.findID(), 20*time.Second)
	})
}

func TestHealthyClusterNeverStandsDown(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	key := writeKey(t)
	for name, trouble := range map[string]func(*testing.T, *site){
		"an hour without the bucket": func(_ *testing.T, a *site) {
			a.line.isCut.Store(true)
			time.Sleep(time.Hour)
			a.line.isCut.Store(false)
		},
		"restore tests, of which one replaces another": func(t *testing.T, a *site) {
			test := a.restore(t, restore.Config{Cluster: a.findID().String()})
			next := test.restore(t, restore.Config{Cluster: test.findID().String(), Replace: true})
			test.wantReplaced(next.findID(), 20*time.Second)
		},
		"a claim without the key": func(t *testing.T, a *site) {
			forged := backuptest.New(t, a.line.Bucket, 1, 3)
			forged.Origin = backup.Origin{Restored: true, Cluster: a.findID().String(), Replaces: true}
			forged.StorePoint()
		},
		"a rehearsal in a copy of the bucket, which is copied back at once": func(t *testing.T,
			a *site) {
			rehearseInCopy(t, a, 2*time.Minute, 0)
		},
		"a confirmed rehearsal in a copy, which is copied back later": func(t *testing.T, a *site) {
			rehearseInCopy(t, a, 0, 5*time.Minute)
		},
		"a confirmed rehearsal in a copy, which is copied back at once": func(t *testing.T, a *site) {
			rehearseInCopy(t, a, 0, 0)
			a.wantRunning(successorLook)
			a.line.isCut.Store(true)
			time.Sleep(5 * time.Minute)
			a.line.isCut.Store(false)
		},
		"a restore from an old copy, whose node gets the real bucket": func(t *testing.T, a *site) {
			files := bucket.NewMemory()
			copyFiles(t, a.line.Bucket, files, "")
			time.Sleep(2 * time.Minute)
			keys, _ := backup.ReadKeys(key)
			next := newSite(t, a.line.Bucket, key)
			next.startRestored(t, restore.Config{Bucket: backup.WithKeys(files, keys), Replace: true})
			next.awaitPoint()
		},
		"a rehearsal with --replace that gets the backup later": func(t *testing.T, a *site) {
			keys, _ := backup.ReadKeys(key)
			late := newSite(t, nil)
			late.bucket = nil
			late.startRestored(t, restore.Config{Bucket: backup.WithKeys(a.line.Bucket, keys),
				Replace: true})
			late.Kill(0)
			time.Sleep(11 * time.Minute)

			late.bucket, late.keys = a.line.Bucket, a.keys
			late.launchAll()
			late.awaitPoint()
			if log := late.members[0].log.String(); !strings.Contains(log, "no longer counts") {
				t.Errorf("the successor does not say that it has not replaced:\n%s", log)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				a := startSite(t, bucket.NewMemory(), 1, key)
				trouble(t, a)
				a.wantRunning(time.Minute)
				a.Kill(0)
				a.launchAll()
				a.wantRunning(time.Minute)
			})
		})
	}
}

// TestFailingBackAgainAndAgain needs no --cluster. The last successor rotates its key while its
// source is away.
func TestFailingBackAgainAndAgain(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	key, nextKey := writeKey(t), writeKey(t)
	synctest.Test(t, func(t *testing.T) {
		serving := startSite(t, bucket.NewMemory(), 1, key)
		for range 3 {
			next := serving.restore(t, restore.Config{Replace: true})
			serving.wantReplaced(next.findID(), 20*time.Second)
			next.wantRunning(time.Minute)
			serving = next
		}

		serving.Kill(0)
		last := serving.restore(t, restore.Config{Replace: true})
		last.Kill(0)
		last.keys = []string{nextKey, key}
		last.launchAll()
		last.wantRunning(time.Minute)
		serving.launchAll()
		serving.wantReplaced(last.findID(), 20*time.Second)
	})
}

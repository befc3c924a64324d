package nodetest

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store/backup"
	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/store/shard"
)

// mount is a bucket whose files can be exchanged for others.
type mount struct {
	atomic.Pointer[bucket.Memory]
	hangs, slow, full, denies atomic.Bool
}

func (m *mount) Put(ctx context.Context, name string, data []byte) error {
	if m.hangs.Load() {
		<-ctx.Done()
		return ctx.Err()
	} else if m.full.Load() {
		return syscall.ENOSPC
	} else if m.slow.Load() {
		time.Sleep(2 * time.Second)
	}
	return m.Load().Put(ctx, name, data)
}

func (m *mount) Get(ctx context.Context, name string, offset, length int64) ([]byte, error) {
	return m.Load().Get(ctx, name, offset, length)
}

func (m *mount) List(ctx context.Context, dir string) ([]bucket.Entry, error) {
	return m.Load().List(ctx, dir)
}

func (m *mount) Delete(ctx context.Context, name string) error {
	if m.denies.Load() {
		return errors.New("access denied")
	}
	m.full.Store(false)
	return m.Load().Delete(ctx, name)
}

func (*mount) String() string { return "mount:" }

// ballast makes long logs.
type ballast struct{ s *actor.Storage }

func (b *ballast) Fill(ctx context.Context) error {
	return b.s.Put(ctx, "k", make([]byte, 1<<20))
}

// backedUp is a cluster that takes restore points by itself only every ten minutes.
type backedUp struct {
	*Cluster
	*mount
	keep time.Duration // of the nodes that start from now on
}

func startBackedUp(t *testing.T, nodes int) *backedUp {
	c := &backedUp{mount: &mount{}}
	c.Store(bucket.NewMemory())
	c.Cluster = &Cluster{t: t, bucket: c.mount, classes: []actor.Class{relayClass,
		actor.Define("Ballast", func(_ context.Context, s *actor.State) (*ballast, error) {
			return &ballast{s.Storage()}, nil
		})}}
	c.prepare = func(m *member) []actor.Class {
		m.cfg.BackupEvery, m.cfg.BackupKeep = 10*time.Minute, c.keep
		return nil
	}
	c.form(nodes, 2*nodes)
	c.Settle()
	c.mustTake(c.dialOps().Moment)
	return c
}

func (c *backedUp) dialOps() *ops.Client {
	return ops.New(c.client, []string{c.members[0].listen()}, 30*time.Second)
}

func (c *backedUp) mustTake(take func(context.Context) (string, error)) string {
	c.t.Helper()
	name, err := take(c.t.Context())
	if err != nil {
		c.t.Fatal(err)
	}
	return name
}

func (c *backedUp) openBackup() *backup.Backup {
	c.t.Helper()
	b, err := backup.Choose(c.t.Context(), c.mount, "")
	if err != nil {
		c.t.Fatal(err)
	}
	return b
}

func (c *backedUp) wantCause(cause string, want bool) {
	c.t.Helper()
	time.Sleep(20 * time.Second) // nodes keep their findings for a while
	h, err := c.dialOps().Health(c.t.Context())
	if err != nil || want != slices.ContainsFunc(h.Findings,
		func(f ops.Finding) bool { return f.Cause == cause }) {
		c.t.Fatalf("want %s to be %v: %+v, %v", cause, want, h, err)
	}
}

func (c *backedUp) writeRelays() *chainOfRelays {
	chain := runRelays(c.Cluster, 100*time.Millisecond)
	time.Sleep(time.Second)
	chain.stop.Store(true)
	chain.done.Wait()
	return chain
}

// stopAll signals the running nodes, and returns how many warn of their last writes.
func (c *backedUp) stopAll(apart time.Duration) (warned int) {
	for _, m := range c.members {
		m.cancel()
		time.Sleep(apart)
	}
	for i, m := range c.members {
		c.waitEnded(i, m)
		if strings.Contains(m.log.String(), "cannot take a last restore") {
			warned++
		}
	}
	return warned
}

func TestOrderlyStopBacksUpTheLastWrites(t *testing.T) {
	const ms = time.Millisecond
	type stop struct {
		nodes int
		apart time.Duration
	}
	for _, x := range slowtest.Pick([]stop{{3, 0}}, []stop{{1, 0}, {3, 0}, {3, ms / 2}, {3, ms},
		{3, 2 * ms}, {3, 5 * ms}, {3, 30 * ms}, {3, 500 * ms}, {5, 0}, {5, ms}, {5, 100 * ms}}) {
		t.Run(fmt.Sprint(x.nodes, " nodes ", x.apart), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := startBackedUp(t, x.nodes)
				chain := runRelays(c.Cluster, 2*ms)
				time.Sleep(100 * ms)
				began := time.Now()
				if n := c.stopAll(x.apart); n > 0 || time.Since(began) > 8*time.Second {
					t.Errorf("%d nodes warn, after %v", n, time.Since(began))
				}
				t.Log("the stop took", time.Since(began))
				chain.stop.Store(true)
				chain.done.Wait()
				clear(chain.acked) // so each counts as earlier than the restore point
				chain.check(t, c.openBackup(), time.Now().Format(time.RFC3339Nano))
			})
		})
	}
}

func TestDeadBucketDelaysOnlyTheLastStop(t *testing.T) {
	slowtest.Only(t)
	synctest.Test(t, func(t *testing.T) {
		c := startBackedUp(t, 3)
		c.hangs.Store(true)
		for i := range 3 {
			began := time.Now()
			c.Stop(i)
			if time.Since(began) > 1500*time.Millisecond {
				t.Errorf("node %d took %v to stop", i, time.Since(began))
			}
			c.Restart(i)
			c.Settle()
		}
		began := time.Now()
		if n := c.stopAll(0); n != 3 || time.Since(began) > 15*time.Second {
			t.Errorf("%d nodes warn, after %v", n, time.Since(began))
		}
	})
}

func TestWriterWaitsForVanishedFiles(t *testing.T) {
	slowtest.Only(t)
	for _, how := range []string{"restart, back", "restart, full", "back", "full"} {
		t.Run(how, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := startBackedUp(t, 1)
				o, chain := c.dialOps(), c.writeRelays()
				before := c.mustTake(o.Moment)
				files := c.Swap(bucket.NewMemory())
				if strings.HasPrefix(how, "restart") {
					c.Kill(0)
					c.Restart(0)
				}
				if _, err := o.Moment(t.Context()); err == nil ||
					!strings.Contains(err.Error(), "--full") {
					t.Fatalf("a restore point without the files: %v", err)
				}
				c.wantCause("backup-gone", true)
				if strings.HasSuffix(how, "full") {
					name := c.mustTake(o.FullMoment)
					chain.check(t, c.openBackup(), name)
				} else {
					c.Store(files)
					name := c.mustTake(o.Moment)
					chain.check(t, c.openBackup(), name)
					chain.check(t, c.openBackup(), before)
				}
				c.wantCause("backup-gone", false)
			})
		})
	}
}

func TestRestartedWriterRefusesAnOlderBackup(t *testing.T) {
	slowtest.Only(t)
	synctest.Test(t, func(t *testing.T) {
		c := startBackedUp(t, 1)
		o := c.dialOps()
		below := c.Swap(bucket.NewMemory())
		c.mustTake(o.FullMoment)
		c.mustTake(o.Moment)
		c.Kill(0)
		share := c.Swap(below)
		c.Restart(0)
		c.wantCause("backup-gone", true)
		c.Store(share)
		c.mustTake(o.Moment)
		c.wantCause("backup-gone", false)
	})
}

// The system shard's record tells how far the backup had come.
func TestFailedReadLetsNoWriterContinueAnOlderBackup(t *testing.T) {
	slowtest.Only(t)
	synctest.Test(t, func(t *testing.T) {
		c := startBackedUp(t, 1)
		o := c.dialOps()
		below := c.Swap(bucket.NewMemory())
		c.mustTake(o.FullMoment)
		c.mustTake(o.Moment)
		c.Kill(0)
		share := c.Swap(below)

		var hasFailed atomic.Bool
		c.BeforeRead(func(key []byte) error {
			if slices.Equal(key, shard.SystemKey("backup")) && !hasFailed.Swap(true) {
				return syscall.EIO
			}
			return nil
		})
		c.Restart(0)
		c.wantCause("backup-gone", true)

		c.Store(share)
		c.mustTake(o.Moment)
	})
}

func TestFullBackupNeedsNoEarlierFile(t *testing.T) {
	slowtest.Only(t)
	synctest.Test(t, func(t *testing.T) {
		c := startBackedUp(t, 3)
		o, chain := c.dialOps(), c.writeRelays()
		c.mustTake(o.Moment)
		var damage func(dir string)
		damage = func(dir string) {
			entries, _ := c.List(t.Context(), dir)
			for _, e := range entries {
				name := path.Join(dir, e.Name)
				if e.Dir {
					damage(name)
				} else if err := c.Put(t.Context(), name, make([]byte, e.Size)); err != nil {
					t.Fatal(err)
				}
			}
		}
		damage("")
		// The copy outlasts a request, so the client repeats it.
		c.slow.Store(true)
		name := c.mustTake(o.FullMoment)
		chain.check(t, c.openBackup(), name)
	})
}

func TestRetentionFreesAFullDiskAndReportsRefusals(t *testing.T) {
	slowtest.Only(t)
	synctest.Test(t, func(t *testing.T) {
		c := startBackedUp(t, 1)
		for range 8 {
			c.mustTake(c.dialOps().FullMoment)
			c.Skip(12 * time.Hour)
		}
		c.Kill(0)
		c.full.Store(true)
		c.keep = 30 * time.Hour
		c.Restart(0)
		c.mustTake(c.dialOps().Moment)

		c.Kill(0)
		c.denies.Store(true)
		c.keep = 30 * time.Minute
		c.Restart(0)
		c.wantCause("backup-tidy", true)
		c.mustTake(c.dialOps().Moment)
		c.wantCause("backup-tidy", true)
		c.denies.Store(false)
		time.Sleep(time.Minute)
		c.mustTake(c.dialOps().Moment)
		c.wantCause("backup-tidy", false)
		for _, want := range []string{"below an hour", "were deleted"} {
			if !strings.Contains(c.members[0].log.String(), want) {
				t.Errorf("the log lacks %q", want)
			}
		}
	})
}

func TestLongIntervalTearsNoGap(t *testing.T) {
	slowtest.Only(t)
	synctest.Test(t, func(t *testing.T) {
		c := startBackedUp(t, 1)
		for range 140 {
			if err := c.client.Object("Ballast", "b").Call(t.Context(), "Fill", nil,
				nil); err != nil {
				t.Fatal(err)
			}
			time.Sleep(50 * time.Millisecond)
		}
		time.Sleep(15 * time.Second)
		c.mustTake(c.dialOps().Moment)
		if c.backupStatus(0).Gaps > 0 {
			t.Error("the backup has a gap")
		}
	})
}

func TestBackupReachesAFarNode(t *testing.T) {
	slowtest.Only(t)
	for _, far := range []time.Duration{55 * time.Millisecond, 110 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			c := startBackedUp(t, 3)
			for i := range 2 {
				c.net.Delay(c.Host(i), c.Host(2), far, far)
			}
			chain := c.writeRelays()
			name := c.mustTake(c.dialOps().Moment)
			chain.check(t, c.openBackup(), name)
		})
	}
}

package nodetest_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/transport/client"
)

func memoKeys(prefix string, n int) (keys []string) {
	for i := range n {
		keys = append(keys, fmt.Sprintf("%s%04d", prefix, i))
	}
	return keys
}

// callMemos calls a method of many objects, and checks its result unless want is nil.
func callMemos(t *testing.T, c *nodetest.Cluster, keys []string, method string, arg, want any) {
	t.Helper()
	for keys := range slices.Chunk(keys, 64) {
		errs := make([]error, len(keys))
		var wg sync.WaitGroup
		for i, key := range keys {
			wg.Go(func() {
				ref := c.Client().Object("Memo", key)
				got, err := actor.Call[string](t.Context(), ref, method, arg)
				errs[i] = err
				if err == nil && want != nil && got != want {
					errs[i] = fmt.Errorf("Memo/%s has %.40q, want %.40q", key, got, want)
				}
			})
		}
		wg.Wait()
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	}
}

func appendMemos(t *testing.T, c *nodetest.Cluster, keys []string, text string) {
	t.Helper()
	callMemos(t, c, keys, "Append", text, nil)
}

func wantMemos(t *testing.T, c *nodetest.Cluster, keys []string, want string) {
	t.Helper()
	callMemos(t, c, keys, "Get", nil, want)
}

func mustRewindMemos(t *testing.T, c *nodetest.Cluster, at string,
	opts client.RewindClassOptions) client.RewoundClass {
	t.Helper()
	r, err := c.Client().RewindClass(t.Context(), "Memo", at, &opts)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// corruptMemos gives the objects the text "a" at the returned restore point, and "ab" after it.
func corruptMemos(t *testing.T, c *nodetest.Cluster, keys []string) (good string) {
	appendMemos(t, c, keys, "a")
	good = mustMoment(t, c)
	appendMemos(t, c, keys, "b")
	return good
}

func TestClassRewindPutsBackWhatHasChanged(t *testing.T) {
	t.Parallel()
	virtual(t, func(t *testing.T) {
		c, _ := startRewindable(t, 1, memos(nil))
		bad, born := memoKeys("eu-bad", 20), memoKeys("eu-new", 3)
		quiet, other := memoKeys("eu-quiet", 5), memoKeys("us", 5)
		appendMemos(t, c, quiet, "a")
		good := corruptMemos(t, c, slices.Concat(bad, other))
		appendMemos(t, c, born, "b")
		mustCall[bool](t, c.Client().Object("Memo", bad[0]), "Clear", nil)

		r := mustRewindMemos(t, c, good, client.RewindClassOptions{Prefix: "eu-", DryRun: true})
		if !slices.Equal(r.Keys, slices.Concat(bad, born)) || r.Undo != "" {
			t.Errorf("the dry run gives %+v", r)
		}
		no := errors.New("no")
		_, err := c.Client().RewindClass(t.Context(), "Memo", good, &client.RewindClassOptions{
			Confirm: func(client.RewoundClass) error { return no }})
		if err != no {
			t.Errorf("without consent: %v", err)
		}
		wantMemos(t, c, bad[1:], "ab")

		r = mustRewindMemos(t, c, good, client.RewindClassOptions{Prefix: "eu-"})
		if r.Objects != 23 || r.Skipped != 0 || r.Moment != good || r.IsRepeated {
			t.Errorf("got %+v", r)
		}
		wantMemos(t, c, slices.Concat(bad, quiet), "a")
		wantMemos(t, c, born, "")
		wantMemos(t, c, other, "ab")
		if i, err := operator(c).Inspect(t.Context(), "Memo/"+quiet[0]); err != nil ||
			!i.Rewound.IsZero() {
			t.Errorf("an unchanged object was rewound: %+v, %v", i, err)
		}

		appendMemos(t, c, quiet, "c")
		mustRewindMemos(t, c, r.Undo, client.RewindClassOptions{Undo: true})
		wantMemos(t, c, bad[:1], "")
		wantMemos(t, c, bad[1:], "ab")
		wantMemos(t, c, born, "b")
		wantMemos(t, c, quiet, "ac")

		again := mustRewindMemos(t, c, good, client.RewindClassOptions{Prefix: "eu-"})
		if again.IsRepeated || again.Undo == r.Undo {
			t.Errorf("a reported rewind is not made anew: %+v", again)
		}
		wantMemos(t, c, slices.Concat(bad, quiet), "a")
		mustRewindMemos(t, c, again.Undo, client.RewindClassOptions{})
		wantMemos(t, c, bad[1:], "ab")

		if r := mustRewindMemos(t, c, good, client.RewindClassOptions{Prefix: "x"}); r.Undo != "" {
			t.Errorf("an empty selection gives %+v", r)
		}
		for class, text := range map[string]string{"Memmo": "choose one of Memo", "": "class",
			"RingfenceVault": "cannot use", "RingfenceWorkers": "cannot rewind"} {
			_, err := c.Client().RewindClass(t.Context(), class, good, nil)
			wantFailure(t, err, actor.DidNotRun, text)
		}
		for at, text := range map[string]string{"": "needs a restore point", "1h": "too old"} {
			_, err := c.Client().RewindClass(t.Context(), "Memo", at, nil)
			wantFailure(t, err, actor.DidNotRun, text)
		}
	})
}

// command is the rewind of a class with a client of its own.
type command struct {
	client.RewoundClass
	kill func()
	err  error
	done chan struct{}
}

func startCommand(ctx context.Context, c *nodetest.Cluster, at, prefix string) *command {
	cl, kill := nodetest.DialCommand(c)
	ctx, cancel := context.WithCancel(ctx)
	p := &command{done: make(chan struct{}), kill: func() {
		kill()
		cancel()
	}}
	go func() {
		defer close(p.done)
		defer cl.Close()
		p.RewoundClass, p.err = cl.RewindClass(ctx, "Memo", at,
			&client.RewindClassOptions{Prefix: prefix})
	}()
	return p
}

func (p *command) wait() error {
	<-p.done
	return p.err
}

// awaitOpen waits until all objects answer.
func awaitOpen(t *testing.T, c *nodetest.Cluster, keys []string) {
	t.Helper()
	began := time.Now()
	for _, key := range keys {
		for {
			err := c.Client().Object("Memo", key).Call(t.Context(), "Get", nil, nil)
			if err == nil {
				break
			} else if time.Since(began) > time.Minute {
				t.Fatalf("Memo/%s is still closed: %v", key, err)
			}
			time.Sleep(200 * time.Millisecond)
		}
	}
}

// TestClassRewindSurvivesFaults strikes while the objects are closed without an undo point, and
// while they are written. Whatever has happened, the repeated command ends with one rewind.
func TestClassRewindSurvivesFaults(t *testing.T) {
	slowtest.Only(t)
	for _, phase := range []string{"closed", "writing"} {
		for _, fault := range []string{"command", "owner", "command and owner", "command and all",
			"move", "interrupt"} {
			t.Run(phase+"/"+fault, func(t *testing.T) {
				t.Parallel()
				virtual(t, func(t *testing.T) {
					rewindClassWithFault(t, phase == "writing", fault)
				})
			})
		}
	}
}

func rewindClassWithFault(t *testing.T, isWriting bool, fault string) {
	c, _ := startRewindable(t, 3, memos(nil))
	keys := memoKeys("m", 40)
	appendMemos(t, c, keys, "a")
	mustMoment(t, c)
	time.Sleep(5 * time.Second)
	appendMemos(t, c, keys, "b")
	slowLinks(c)

	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	const at = "3s" // later it means a restore point after the damage
	p, owner := startCommand(ctx, c, at, ""), c.Owner("Memo", keys[0])
	if !awaitClosed(t, c, "Memo", keys[0], isWriting, p.done) {
		t.Fatal("the rewind was over too soon", p.err)
	}
	first, _ := operatorAt(c, owner).Inspect(t.Context(), "Memo/"+keys[0])
	if strings.HasPrefix(fault, "command") {
		p.kill()
	}
	switch strings.TrimPrefix(fault, "command and ") {
	case "owner":
		c.Kill(owner)
		defer c.Restart(owner)
	case "all":
		for i := range c.Len() {
			c.Kill(i)
		}
		c.Restart(0, 1, 2)
	case "move":
		c.Move("Memo", keys[0])
	case "interrupt":
		interrupt()
	}

	r, want := p, "a"
	err := p.wait()
	if isDead := fault != "owner" && fault != "move"; err != nil && !isDead ||
		err == nil && strings.HasPrefix(fault, "command") {
		t.Fatalf("the command ends with %v", err)
	}
	awaitOpen(t, c, keys)
	if err != nil {
		// The objects have gone one way together.
		now := mustCall[string](t, c.Client().Object("Memo", keys[0]), "Get", nil)
		if e, _ := errors.AsType[*actor.Error](err); now != "a" && isWriting ||
			now == "a" && e.Outcome == actor.DidNotRun {
			t.Fatalf("the objects have %q after: %v", now, err)
		}
		wantMemos(t, c, keys, now)
		if now == "a" {
			appendMemos(t, c, keys, "c")
			want = "ac"
		}
		time.Sleep(10 * time.Second)
		r = startCommand(t.Context(), c, at, "")
		if err := r.wait(); err != nil || r.IsRepeated != (now == "a") {
			t.Fatalf("the repetition gives %+v, %v", r.RewoundClass, err)
		}
	}
	if r.Objects != len(keys) || r.Skipped != 0 ||
		isWriting && first.Closed != nil && r.Undo != first.Closed.Undo {
		t.Errorf("got %+v after %+v", r.RewoundClass, first.Closed)
	}
	wantMemos(t, c, keys, want)
	mustRewindMemos(t, c, r.Undo, client.RewindClassOptions{Undo: true})
	wantMemos(t, c, keys, "ab")
}

func TestUndoOfAClassHasEveryAcknowledgedWrite(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	virtual(t, func(t *testing.T) {
		c, keys := undoRewindOfBusyMemos(t)
		wantMemos(t, c, keys, "ablate")
	})
}

// undoRewindOfBusyMemos rewinds objects whose running events append "late", and undoes that.
func undoRewindOfBusyMemos(t *testing.T) (*nodetest.Cluster, []string) {
	c, _ := startRewindable(t, 3, memos(nil))
	keys := memoKeys("m", 8)
	good := corruptMemos(t, c, keys)
	var wg sync.WaitGroup
	for i, key := range keys {
		wg.Go(func() {
			err := c.Client().Object("Memo", key).Call(t.Context(), "Linger",
				time.Duration(2+i)*time.Second, nil)
			if err != nil {
				t.Error(err)
			}
		})
	}
	r := mustRewindMemos(t, c, good, client.RewindClassOptions{})
	wg.Wait()
	wantMemos(t, c, keys, "a")
	mustRewindMemos(t, c, r.Undo, client.RewindClassOptions{Undo: true})
	return c, keys
}

func TestClassRewindWithoutAnUndoChangesNothing(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	virtual(t, func(t *testing.T) {
		c, hang := startRewindable(t, 1, memos(nil))
		keys := memoKeys("m", 8)
		good := corruptMemos(t, c, keys)
		_, err := c.Client().RewindClass(t.Context(), "Memo", good, &client.RewindClassOptions{
			Confirm: func(client.RewoundClass) error {
				hang.Store("put")
				return nil
			}})
		wantFailure(t, err, actor.DidNotRun, "no restore point for the undo")
		wantMemos(t, c, keys, "ab")

		hang.Store("")
		mustRewindMemos(t, c, good, client.RewindClassOptions{})
		wantMemos(t, c, keys, "a")
	})
}

func TestClassRewindWaitsForSlowRestorePoints(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	virtual(t, func(t *testing.T) {
		c, delay := startWithSlowBucket(t, memos(nil))
		keys := memoKeys("m", 8)
		good := corruptMemos(t, c, keys)
		delay(8 * time.Second)
		mustRewindMemos(t, c, good, client.RewindClassOptions{})
		wantMemos(t, c, keys, "a")
		delay(0)
	})
}

func TestRewindsOfAClassAtOnce(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	virtual(t, func(t *testing.T) {
		c, _ := startRewindable(t, 3, memos(nil))
		keys := memoKeys("m", 30)
		older := corruptMemos(t, c, keys)
		newer := mustMoment(t, c)
		appendMemos(t, c, keys, "c")
		slowLinks(c)

		a, b := startCommand(t.Context(), c, older, ""), startCommand(t.Context(), c, newer, "")
		var possible []string
		for text, p := range map[string]*command{"a": a, "ab": b} {
			if err := p.wait(); err != nil {
				wantFailure(t, err, actor.DidNotRun, "another rewind of the class")
			} else {
				possible = append(possible, text)
			}
		}
		now := mustCall[string](t, c.Client().Object("Memo", keys[0]), "Get", nil)
		if !slices.Contains(possible, now) && (possible != nil || now != "abc") {
			t.Errorf("the objects have %q, want one of %q", now, possible)
		}
		wantMemos(t, c, keys, now)
	})
}

func TestSingleRewindTakesAnObjectFromThatOfItsClass(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	virtual(t, func(t *testing.T) {
		c, _ := startRewindable(t, 1, memos(nil))
		keys, unborn := memoKeys("m", 8), mustMoment(t, c)
		good := corruptMemos(t, c, keys)
		go c.Client().Object("Memo", keys[1]).Call(t.Context(), "Linger", 8*time.Second, nil)
		p := startCommand(t.Context(), c, good, "")
		awaitClosed(t, c, "Memo", keys[0], false, p.done)
		mustRewind(t, c, "Memo", keys[0], unborn, "")
		mustCall[string](t, c.Client().Object("Memo", keys[0]), "Append", "new")
		if err := p.wait(); err != nil {
			t.Fatal(err)
		}
		wantMemos(t, c, keys[:1], "new")
		wantMemos(t, c, keys[1:], "a")
	})
}

func TestClassRewindNamesAnObjectThatWasHalfWritten(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	virtual(t, func(t *testing.T) {
		c, hang := startRewindable(t, 3, memos(nil))
		keys := memoKeys("m", 4)
		appendMemos(t, c, keys, "a")
		first := mustMoment(t, c)
		source := hang.newest.Load()
		slowLinks(c)
		p, owner := startRewind(t.Context(), c, "Memo", keys[0], first), c.Owner("Memo", keys[0])
		awaitClosed(t, c, "Memo", keys[0], true, p.done)
		hang.Store(source)
		c.Kill(owner)
		c.Restart(owner)
		half := mustMoment(t, c)
		hang.Store("")
		if err := p.wait(); err != nil {
			t.Fatal(err)
		}

		appendMemos(t, c, keys, "b")
		r := mustRewindMemos(t, c, half, client.RewindClassOptions{})
		if r.Skipped != 1 || !strings.Contains(r.Reasons["Memo/"+keys[0]], "half written") {
			t.Errorf("got %+v", r)
		}
		wantMemos(t, c, keys[:1], "ab")
		wantMemos(t, c, keys[1:], "a")
	})
}

func TestClassRewindAsksAuthorizeAboutEachObject(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	virtual(t, func(t *testing.T) {
		c, _ := startRewindable(t, 3, memos(nil))
		nodetest.RestartWithAuthorize(c, func(_ context.Context, a actor.Access) error {
			if a.Action == actor.ActionRewind && a.Object.Key == "secret" &&
				a.Caller.Name != "anna" {
				return errors.New("not for you")
			}
			return nil
		})
		keys := append(memoKeys("m", 8), "secret")
		good := corruptMemos(t, c, keys)
		_, err := c.Client().RewindClass(t.Context(), "Memo", good, nil)
		wantFailure(t, err, actor.DidNotRun, "not for you")
		wantMemos(t, c, keys, "ab")

		anna := actor.WithCaller(t.Context(), actor.Principal{Name: "anna"})
		if _, err := c.Client().RewindClass(anna, "Memo", good, nil); err != nil {
			t.Fatal(err)
		}
		wantMemos(t, c, keys, "a")
	})
}

func TestClassRewindReadsTheBackupOnceForAllObjects(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	countReads := func(objects int) (n int64) {
		virtual(t, func(t *testing.T) {
			var reads atomic.Int64
			b := bucket.NewMemory()
			b.Before = func(ctx context.Context, op, _ string) error {
				if op == "get" {
					reads.Add(1)
				}
				return ctx.Err()
			}
			c, keys := nodetest.StartWithBucket(t, 1, b, memos(nil)), memoKeys("m", objects)
			good := corruptMemos(t, c, keys)
			reads.Store(0)
			mustRewindMemos(t, c, good, client.RewindClassOptions{})
			n = reads.Load()
			wantMemos(t, c, keys, "a")
		})
		return n
	}
	if few, many := countReads(200), countReads(2000); few == 0 || many > 2*few {
		t.Errorf("%d reads for 200 objects, and %d for 2,000", few, many)
	}
}

func TestLargeClassRewindWaitsForASlowBucket(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	virtual(t, func(t *testing.T) {
		c, good, delay := startWithPile(t)
		if err := c.Client().Object("Pile", "p").Call(t.Context(), "Grow", 999, nil); err != nil {
			t.Fatal(err)
		}
		delay(6 * time.Second)
		if r, err := c.Client().RewindClass(t.Context(), "Pile", good, nil); err != nil ||
			r.Objects != 1 {
			t.Fatalf("%+v, %v", r, err)
		}
		delay(0)
		mustMoment(t, c)
		if s, err := operator(c).Status(t.Context()); err != nil || s.Backup.Gaps > 0 {
			t.Errorf("the backup has gaps, or: %v", err)
		}
	})
}

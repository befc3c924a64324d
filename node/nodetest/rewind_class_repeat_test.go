package nodetest_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/transport/client"
)

// startEqualCommands starts a rewind, and a second one when the first has closed the objects. A
// running event keeps both from taking the undo point for some seconds.
func startEqualCommands(firstCtx context.Context, t *testing.T, c *nodetest.Cluster,
	keys []string) (first, second *command, good string) {
	good = corruptMemos(t, c, keys)
	go c.Client().Object("Memo", keys[1]).Call(t.Context(), "Linger", 8*time.Second, nil)
	first = startCommand(firstCtx, c, good, "")
	if !awaitClosed(t, c, "Memo", keys[0], false, first.done) {
		t.Fatal("the rewind was over too soon", first.err)
	}
	second = startCommand(t.Context(), c, good, "")
	time.Sleep(4 * time.Second) // virtual: both have asked several times
	return first, second, good
}

func TestEqualCommandsShareOneRewind(t *testing.T) {
	slowtest.Only(t)
	for _, fault := range []string{"none", "first is killed", "first is interrupted",
		"second is killed"} {
		t.Run(fault, func(t *testing.T) {
			t.Parallel()
			virtual(t, func(t *testing.T) { rewindWithEqualCommands(t, fault) })
		})
	}
}

func rewindWithEqualCommands(t *testing.T, fault string) {
	c, _ := startRewindable(t, 1, memos(nil))
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	keys := memoKeys("m", 8)
	other, survivor, good := startEqualCommands(ctx, t, c, keys)
	switch fault {
	case "first is killed":
		other.kill()
	case "first is interrupted":
		interrupt()
		wantFailure(t, other.wait(), actor.MayHaveRun, "interrupted; repeat the command")
	case "second is killed":
		other, survivor = survivor, other
		other.kill()
	}
	if err := survivor.wait(); err != nil {
		t.Fatal(err)
	}
	if err := other.wait(); (err == nil) != (fault == "none") {
		t.Fatalf("the other command ends with %v", err)
	}

	appendMemos(t, c, keys, "c")
	r := other.RewoundClass
	if other.err != nil {
		r = mustRewindMemos(t, c, good, client.RewindClassOptions{})
	}
	if r.Undo == "" || r.Undo != survivor.Undo || r.Objects != len(keys) || !r.IsRepeated {
		t.Errorf("got %+v beside %+v", r, survivor.RewoundClass)
	}
	wantMemos(t, c, keys, "ac")

	if r := mustRewindMemos(t, c, good, client.RewindClassOptions{}); r.IsRepeated {
		t.Errorf("all commands have their result, but a new one gets %+v", r)
	}
	wantMemos(t, c, keys, "a")
}

func TestCommandThatIsOvertakenRewindsNothing(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	virtual(t, func(t *testing.T) {
		c, _ := startRewindable(t, 1, memos(nil))
		keys := memoKeys("m", 4)
		good := corruptMemos(t, c, keys)
		var fast client.RewoundClass
		slow := mustRewindMemos(t, c, good, client.RewindClassOptions{
			Confirm: func(client.RewoundClass) error {
				fast = mustRewindMemos(t, c, good, client.RewindClassOptions{})
				appendMemos(t, c, keys, "c")
				return nil
			}})
		if slow.Undo != fast.Undo || !slow.IsRepeated {
			t.Errorf("got %+v after %+v", slow, fast)
		}
		wantMemos(t, c, keys, "ac")
	})
}

func TestResultThatWasNotPrintedComesAgain(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	virtual(t, func(t *testing.T) {
		c, _ := startRewindable(t, 1, memos(nil))
		keys, broken := memoKeys("m", 4), errors.New("broken pipe")
		good := corruptMemos(t, c, keys)
		first, err := c.Client().RewindClass(t.Context(), "Memo", good, &client.RewindClassOptions{
			Report: func(client.RewoundClass) error { return broken }})
		if err != broken {
			t.Fatal(err)
		}
		appendMemos(t, c, keys, "c")
		if r := mustRewindMemos(t, c, good, client.RewindClassOptions{}); r.Undo != first.Undo {
			t.Errorf("got %+v after %+v", r, first)
		}
		wantMemos(t, c, keys, "ac")
	})
}

func TestInterruptedRewindSaysThatNothingHasChanged(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	virtual(t, func(t *testing.T) {
		c, _ := startRewindable(t, 1, memos(nil))
		keys := memoKeys("m", 4)
		good := corruptMemos(t, c, keys)
		go c.Client().Object("Memo", keys[1]).Call(t.Context(), "Linger", 8*time.Second, nil)
		ctx, interrupt := context.WithCancel(t.Context())
		p := startCommand(ctx, c, good, "")
		awaitClosed(t, c, "Memo", keys[0], false, p.done)
		interrupt()

		const text = ": interrupted; nothing was changed, so repeat the command"
		wantFailure(t, p.wait(), actor.DidNotRun, "class Memo"+text)
		_, err := c.Client().Rewind(ctx, "Memo", keys[0], good, nil)
		wantFailure(t, err, actor.DidNotRun, "Memo/"+keys[0]+text)
		if !errors.Is(p.err, context.Canceled) {
			t.Errorf("%v hides its cause", p.err)
		}
		awaitOpen(t, c, keys[:1])
		wantMemos(t, c, keys[:1], "ab")

		mustRewindMemos(t, c, good, client.RewindClassOptions{})
		wantMemos(t, c, keys, "a")
	})
}

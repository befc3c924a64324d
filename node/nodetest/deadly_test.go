package nodetest

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// deadlyCall is one attempt of a caller.
type deadlyCall func(ctx context.Context, f *minefield, attempt int)

func callMine(key, method string, takes time.Duration) deadlyCall {
	return func(ctx context.Context, f *minefield, _ int) {
		order := mineOrder{Takes: takes, Deadly: true}
		_ = f.client.Object("Mine", key).Call(ctx, method, order, nil)
	}
}

func callWithCounter(ctx context.Context, f *minefield, attempt int) {
	_ = f.client.Object("Mine", "bad").Call(ctx, "Parse", mineOrder{Deadly: true, N: attempt}, nil)
}

// callAmongHarmless uses the bystanders' method, which also serves this object well.
func callAmongHarmless(ctx context.Context, f *minefield, attempt int) {
	_ = f.client.Object("Mine", "bad").Call(ctx, "Add", mineOrder{N: attempt}, nil)
	callMine("bad", "Add", 0)(ctx, f, attempt)
}

func callUnborn(ctx context.Context, f *minefield, _ int) {
	_ = f.client.Object("Mine", "unborn").Call(ctx, "Parse", mineOrder{}, nil)
}

func callOverWeb(ctx context.Context, f *minefield, _ int) {
	q, _ := http.NewRequestWithContext(ctx, "POST", "http://app/v1/objects/Mine/bad/Parse",
		strings.NewReader(`{"Deadly":true}`))
	q.Header.Set("Content-Type", "application/json")
	if res, err := f.Web().Do(q); err == nil {
		_ = res.Body.Close()
	}
}

func sendOverSocket(ctx context.Context, f *minefield, _ int) {
	if s, err := f.Connect(ctx, "Mine", "bad", nil); err == nil {
		_ = s.Send(ctx, actor.Message{Text: "hello"})
		_ = s.Send(ctx, actor.Message{Text: "deadly"})
		_ = s.Close(ctx, 1000, "")
	}
}

// A call without a key that ends the process costs four deaths, and a fifth after its quarantine.
// No bystander is quarantined with it. If bystanders run the same method, each death from the
// fourth on may count only half (see blame.Weigh), and the ninth convicts. Without the tag long,
// only the first case runs.
func TestRepeatedDeadlyCallIsQuarantined(t *testing.T) {
	slowtest.Only(t)
	const ms = time.Millisecond
	cases := []struct {
		name        string
		call        deadlyCall
		nodes, size int
		gap         time.Duration
		alone       bool // there are no bystanders
		most        int  // deaths before the quarantine, if not four
	}{
		{name: "plain", call: callMine("bad", "Parse", 50*ms)},
		{name: "at once", call: callMine("bad", "Parse", 0)},
		{name: "late", call: callMine("bad", "Parse", 1500*ms)},
		{name: "changing argument", call: callWithCounter},
		{name: "one argument of a method", call: callAmongHarmless, most: 9},
		{name: "constructor", call: callUnborn},
		{name: "from an object", call: callMine("front", "Relay", 50*ms)},
		{name: "in Await", call: callMine("bad", "Fetch", 50*ms)},
		{name: "soon in Await", call: callMine("bad", "Fetch", 500*ms)},
		{name: "late in Await", call: callMine("bad", "Fetch", 1500*ms)},
		{name: "after a long Await", call: callMine("bad", "Download", 4000*ms), gap: 6000 * ms},
		{name: "task", call: callMine("bad", "Defer", 50*ms)},
		{name: "web port", call: callOverWeb},
		{name: "socket", call: sendOverSocket},
		{name: "one node", call: callMine("bad", "Parse", 50*ms), nodes: 1},
		{name: "five nodes", call: callMine("bad", "Parse", 50*ms), nodes: 5},
		{name: "slow caller", call: callMine("bad", "Parse", 50*ms), gap: 25 * time.Second},
		{name: "slow caller, alone", call: callMine("bad", "Parse", 0), gap: 25 * time.Second,
			alone: true},
		{name: "eager caller", call: callMine("bad", "Parse", 50*ms), gap: 200 * ms},
		{name: "crowd", call: callMine("bad", "Parse", 0), size: 10},
		{name: "crowd with the method", call: callAmongHarmless, size: 10, most: 9},
	}
	end := slowtest.Pick(20*time.Second, 5*time.Minute)
	for i, tc := range cases[:slowtest.Pick(1, len(cases))] {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				f := startMinefield(t, cmp.Or(tc.nodes, 3))
				f.openWeb(mineWeb{})
				if !tc.alone {
					crowded := end // they are costly, and matter only until the fourth death
					if i > 0 {
						crowded = 20*time.Second + 4*tc.gap
					}
					f.addBystanders(max(tc.size, 1), crowded)
				}
				gap := cmp.Or(tc.gap, 2*time.Second)
				f.repeat(gap, end, gap+time.Second,
					func(ctx context.Context, i int) { tc.call(ctx, f, i) })
				f.supervise(end)
				t.Logf("deaths after %v; bystanders: %v", f.deaths, f.results)
				n, most := len(f.deaths), cmp.Or(tc.most, 4)
				if n < 2 || n > most+1 || n > most && f.deaths[most] < time.Minute {
					t.Errorf("want 2 to %d deaths in the first minute, and one more at most", most)
				}
				if n > 4 && f.deaths[n-1]-f.deaths[n-2] < 2*time.Minute {
					t.Error("no quarantine came before the last death")
				}
				if n := f.results[actor.CodeQuarantined.String()]; n > 0 {
					t.Errorf("%d calls of bystanders have met a quarantine", n)
				}
			})
		})
	}
}

// Owners that an alarm ends one by one are no outage, even when no original process is left.
// An alarm that ends all nodes at once looks like one, and so is stopped later.
func TestDeadlyAlarmIsQuarantined(t *testing.T) {
	slowtest.Only(t)
	for _, tc := range []struct {
		name   string
		nodes  int
		forAll bool
		deaths int // before the first quarantine, at most
	}{
		{"one node", 1, false, 2},
		{"each owner in turn", 3, false, 2},
		{"all nodes at once", 3, true, 12},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				const end = 5 * time.Minute
				f := startMinefield(t, tc.nodes)
				order := mineOrder{Takes: 2 * time.Second, Deadly: true, ForAll: tc.forAll}
				bad := f.client.Object("Mine", "bad")
				if err := bad.Call(t.Context(), "Arm", order, nil); err != nil {
					t.Fatal(err)
				}
				f.supervise(end)
				t.Logf("deaths after %v", f.deaths)

				if len(f.deaths) < 2 {
					t.Fatal("the alarm was not repeated")
				}
				for i := tc.deaths; i < len(f.deaths); i++ {
					if f.deaths[i]-f.deaths[i-1] < 30*time.Second {
						t.Errorf("no quarantine came before death %d", i+1)
					}
				}
			})
		})
	}
}

// Nodes that die for other reasons leave calls in the log too. That must neither quarantine an
// object nor fail a call, even if each commit is slow and one object is nearly always busy.
func TestOrdinaryDeathsFailNoLaterCall(t *testing.T) {
	slowtest.Only(t)
	cases := []struct {
		kills, size int
		pause       time.Duration
	}{{2, 1, time.Second}, {2, 10, time.Second}, {8, 1, 3 * time.Second}, {6, 10, 7 * time.Second}}
	for _, tc := range cases[:slowtest.Pick(1, len(cases))] {
		t.Run(fmt.Sprint(tc), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				f := startMinefield(t, 3)
				// The callers go on through the kills. If they began anew after each, the same slow
				// call would run at every death, and nothing tells that from a deadly one.
				f.addBystanders(tc.size, time.Duration(tc.kills)*(tc.pause+time.Second))
				for range tc.kills {
					time.Sleep(tc.pause)
					owner := f.Owner("Mine", "busy")
					f.Kill(owner)
					f.Restart(owner)
				}
				f.calls.Wait()
				f.Settle()
				if n := f.results[actor.CodeQuarantined.String()]; n > 0 {
					t.Errorf("%d calls have met a quarantine", n)
				}
				clear(f.results)
				for i := range f.Len() {
					f.SlowDisk(i, 20*time.Millisecond)
				}
				end := time.Since(f.began) + slowtest.Pick(3*time.Second, 30*time.Second)
				f.addBystanders(tc.size, end)
				f.repeat(9*time.Millisecond, end, time.Second, func(ctx context.Context, i int) {
					order := mineOrder{Takes: 8 * time.Millisecond, N: i}
					f.noteResult(f.client.Object("Mine", "busy").Call(ctx, "Parse", order, nil))
				})
				f.calls.Wait()
				if len(f.results) != 1 || f.results["ok"] == 0 {
					t.Errorf("after the deaths: %v", f.results)
				}
			})
		})
	}
}

// A test or a demonstration kills the owner right after each reply. The call has then just returned
// at every death, and no process lives long enough to clear it.
func TestKillAfterEachReplyQuarantinesNothing(t *testing.T) {
	slowtest.Only(t)
	for _, tc := range []struct {
		nodes  int
		method string
	}{{1, "Add"}, {1, "Parse"}, {3, "Parse"}} {
		t.Run(fmt.Sprint(tc), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				f := startMinefield(t, tc.nodes)
				for range slowtest.Pick(5, 12) {
					o := f.client.Object("Mine", "a")
					if err := o.Call(t.Context(), tc.method, mineOrder{}, nil); err != nil {
						t.Fatal(err)
					}
					owner := f.Owner("Mine", "a")
					f.Kill(owner)
					f.Restart(owner)
				}
			})
		})
	}
}

// A goroutine that crashes after the reply looks just like that, so it is stopped much later.
func TestCrashAfterTheReplyIsQuarantinedLate(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const end = 3 * time.Minute
		f, call := startMinefield(t, 3), callMine("bad", "Spawn", 50*time.Millisecond)
		f.addBystanders(1, 20*time.Second)
		f.repeat(2*time.Second, end, 3*time.Second, func(ctx context.Context, i int) { call(ctx, f, i) })
		f.supervise(end)
		if len(f.deaths) > 25 || f.results[actor.CodeQuarantined.String()] > 0 {
			t.Errorf("deaths after %v; bystanders: %v", f.deaths, f.results)
		}
		t.Log(f.deaths)
	})
}

// A call cannot end all nodes at once, so it matters little that it ran at each power loss.
func TestPowerLossOfAllQuarantinesNothing(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := startMinefield(t, 3)
		o := f.client.Object("Mine", "a")
		for range slowtest.Pick(4, 7) {
			ctx, cancel := context.WithCancel(t.Context())
			f.calls.Go(func() { _ = o.Call(ctx, "Report", mineOrder{Takes: time.Minute}, nil) })
			time.Sleep(2 * time.Second)
			cancel()
			for i := range f.Len() {
				f.Kill(i)
			}
			f.Restart(0, 1, 2)
			if err := o.Call(t.Context(), "Add", mineOrder{}, nil); err != nil {
				t.Fatal(err)
			}
		}
		f.calls.Wait()
	})
}

package engine

import (
	"sync/atomic"
	"time"

	lib "modernc.org/libquickjs"
)

// The watchdog asks long steps to check their limits. The engine counts a call of JSON.stringify or
// of a Func as one operation, so by itself it would poll a loop around one only after minutes.
// The watchdog decides nothing, and sleeps while no steps run.
var (
	watchdogAwake atomic.Bool
	watchdogAlarm = make(chan struct{}, 1)
)

const (
	watchEvery = 10 * time.Millisecond

	// A step that consists of one long call, such as the sort of a typed array, reaches no poll and
	// so is not measured. After maxIgnored rounds without a check, the VM therefore measures its
	// next eagerSteps steps from their beginning.
	maxIgnored = 20
	eagerSteps = 10_000
)

// If the first step started the watchdog, it could belong to a test's virtual time, which stands
// still during a step.
func init() { go runWatchdog() }

func wakeWatchdog() {
	if !watchdogAwake.Load() {
		select {
		case watchdogAlarm <- struct{}{}:
		default:
		}
	}
}

func runWatchdog() {
	for range watchdogAlarm {
		for busy := true; busy; busy = alertLongSteps() {
			watchdogAwake.Store(true)
			time.Sleep(watchEvery)
			watchdogAwake.Store(false) // before the round, or it could miss a step that begins
		}
	}
}

// alertLongSteps alerts the steps that were running at the last round too. It reports whether any
// step has run since.
func alertLongSteps() (busy bool) {
	vms.Lock()
	defer vms.Unlock()
	for _, vm := range &vms.all {
		if vm == nil {
			continue
		}
		w := &vm.watch
		if steps := w.steps.Load(); steps != w.seen {
			w.seen, w.ignored, busy = steps, 0, true
		} else if steps%2 == 1 {
			busy = true
			if !w.due.Swap(true) {
				w.ignored = 0
			} else if w.ignored++; w.ignored == maxIgnored {
				w.eager.Store(eagerSteps)
			}
			// The engine polls when this counter reaches 0. Its own decrement may overwrite the
			// store, which only delays the poll by a round.
			if vm.cx != 0 {
				atomic.StoreInt32(&at[lib.TJSContext](vm.cx).Finterrupt_counter, 0)
			}
		}
	}
	return busy
}

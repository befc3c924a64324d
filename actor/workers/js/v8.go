package js

import (
	"fmt"
	"runtime"
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/process"
	v8 "github.com/ringfence/ringfence/actor/workers/js/internal/v8"
	"github.com/ringfence/ringfence/actor/workers/program"
)

// An isolate on V8 is a child process. This file has what follows from that: a child costs far more
// than an isolate of QuickJS, it can be killed, and its heap counts garbage.

// Limits of children.
const (
	// maxChildren is the number from which instances share the isolates that exist. A version that
	// has none for them still gets one.
	maxChildren    = 64
	maxOwnChildren = 8 // see maxOwn
)

// childSize is about the memory of a new child. Tests with a budget of a few MiB set it to 0, and
// then no child is charged for more than its heap.
var childSize = 16 << 20

// FindV8 returns the version of the Node.js that runs Workers on V8, or an error that says what to
// install. Its first call starts a process, and so does the first after the program has changed.
func (rt *Runtime) FindV8() (version string, _ error) {
	n, err := v8.Find(rt.cfg.NodeJS)
	if err != nil {
		return "", err
	}
	return n.Version, nil
}

func (v *version) isOnV8() bool { return v.Engine == program.V8 }

func (v *version) isInChild() bool { return v.isOnV8() || v.Engine == program.Sandbox }

// chooseEngine never falls back to QuickJS: the Worker may rely on V8.
func (iso *isolate) chooseEngine(cfg *engine.Config) (err error) {
	v := iso.version
	switch v.Engine {
	case "", program.QuickJS:
		return nil
	case program.Sandbox:
		iso.useSandbox(cfg)
		return nil
	case program.V8:
	default:
		return fmt.Errorf("this process does not have the engine %q; update it", v.Engine)
	}
	cfg.Module = func(from, name string) *engine.Module {
		if code, ok := v.Wasm[name]; ok {
			return &engine.Module{Name: name, Source: code, Wasm: true}
		}
		return findModule(from, name)
	}
	if childSize > 0 {
		cfg.Occupied = iso.chargeOverhead
	}
	cfg.Young = iso.rt.findYoung()
	cfg.Crowded = iso.isCrowded
	if cfg.V8, err = v8.Find(iso.rt.cfg.NodeJS); err == nil {
		cfg.Spare = func() *process.Child { return iso.rt.takeSpare(cfg.V8) }
	}
	return err
}

func (iso *isolate) chargeOverhead(bytes int) {
	iso.charge(bytes - iso.memory.overhead)
	iso.memory.overhead = bytes
}

// isCrowded reports whether a heap of this size would leave the budget short of room. Garbage must
// not make it refuse work, so the child then collects after each considerable growth.
func (iso *isolate) isCrowded(used int) bool {
	b, m := iso.rt.budget, &iso.memory
	return b.Room()-(used-m.charged) < b.Limit()/8 && used-int(m.lowest.Load()) > minGarbage/2
}

// scaleShares follows a collection on V8. That frees the garbage of all instances, which their
// shares still count. Call it with the isolate's lock held.
func (iso *isolate) scaleShares() {
	if !iso.version.isOnV8() {
		return
	}
	h := iso.readHeap()
	live := max(h.Used-h.Base, 0)
	if h.Shares <= live+minGarbage/16 {
		return
	}
	for _, in := range iso.listInstances() {
		share := float64(in.share.Load())
		iso.addShare(in, int(share*float64(live)/float64(h.Shares)-share))
	}
}

// slowStep is the age of a step from which new requests avoid its child.
const slowStep = 20 * time.Millisecond

// isBusy reports whether a new instance should prefer another isolate. Two requests that meet are
// no reason for another child, and neither is load if it would have no CPU: each child compiles the
// code anew, and gets smaller batches. Call it with Runtime.mu held.
func (iso *isolate) isBusy() bool {
	if !iso.version.isOnV8() {
		return iso.stepping.Load() != nil
	}
	return iso.findHolder(slowStep) != nil || len(iso.version.isolates) < runtime.GOMAXPROCS(0) &&
		iso.rt.readClock() < time.Duration(iso.queue.loadedUntil.Load())
}

// isLost reports whether the isolate's child has ended, and nothing has noticed that yet.
func (iso *isolate) isLost() bool {
	return iso.version.isInChild() && iso.loaded.Load() && iso.vm.IsLost() &&
		iso.stepping.Load() == nil && iso.life.Err() == nil
}

// The remaining functions must be called with Runtime.mu held.

func (rt *Runtime) listChildren() (all []*isolate) {
	for _, v := range rt.versions {
		if v.isOnV8() {
			all = append(all, v.isolates...)
		}
	}
	return all
}

// fewObjects is how many objects share a child while they leave it time.
const fewObjects = 16

// needsOneLane reports whether a version's objects on V8 have too little traffic for more children.
func (v *version) needsOneLane() bool {
	return v.isOnV8() && !slices.ContainsFunc(v.isolates, func(iso *isolate) bool {
		return iso.group == group{} && (iso.users >= fewObjects || iso.isBusy())
	})
}

func (rt *Runtime) hasManyChildren() bool { return len(rt.listChildren()) >= maxChildren }

func (rt *Runtime) hasRoomForChild(base int) bool {
	return rt.budget.Room() > base+2*childSize && !rt.hasManyChildren()
}

// admitChild precedes a new child. If there are many, it closes the one that is unused longest.
func (rt *Runtime) admitChild() {
	all := rt.listChildren()
	if len(all) < maxChildren {
		return
	}
	var oldest *isolate
	for _, iso := range all {
		if iso.users == 0 && (oldest == nil || iso.steppedAt.Load() < oldest.steppedAt.Load()) {
			oldest = iso
		}
	}
	if oldest != nil {
		oldest.discard()
	}
}

// discardLost closes the isolates whose children have ended between two steps. Otherwise the next
// event of each would fail.
func (rt *Runtime) discardLost(v *version) {
	for {
		i := slices.IndexFunc(v.isolates, (*isolate).isLost)
		if i < 0 {
			return
		}
		iso := v.isolates[i]
		iso.noteLoss()
		iso.end(engine.ErrLost)
		iso.discard()
	}
}

// noteLoss records that a child was killed. No object is to blame for that.
func (iso *isolate) noteLoss() {
	if iso.version.loaded != nil {
		iso.rt.loaders.failed++
		return
	}
	iso.rt.broken++
	iso.rt.cfg.Logger.Error("the process of an isolate was killed",
		"effect", "its objects are reset", "worker", iso.version.Worker,
		"advice", "if the kernel did that for lack of memory, lower --workers-budget")
}

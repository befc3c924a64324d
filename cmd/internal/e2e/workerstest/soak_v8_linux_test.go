//go:build slow

package workerstest

import (
	"context"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// culpritsWasm is this module:
//
//	(memory (export "mem") 0)
//	(func (export "spin") (loop (br 0)))
//	(func (export "hoard") (memory.fill
//	  (i32.shl (memory.grow (i32.const 16)) (i32.const 16)) (i32.const 1) (i32.const 1048576)))
const culpritsWasm = "\x00asm\x01\x00\x00\x00" + "\x01\x04\x01\x60\x00\x00" +
	"\x03\x03\x02\x00\x00" + "\x05\x03\x01\x00\x00" +
	"\x07\x16\x03\x03mem\x02\x00\x04spin\x00\x00\x05hoard\x00\x01" +
	"\x0a\x1d\x02" + "\x07\x00\x03\x40\x0c\x00\x0b\x0b" +
	"\x13\x00\x41\x10\x40\x00\x41\x10\x74\x41\x01\x41\x80\x80\xc0\x00\xfc\x0b\x00\x0b"

const soakWithWasm = `import { Tenant as Plain } from "./worker.js"
import module from "./culprits.wasm"
export { default } from "./worker.js"
const { spin, hoard } = new WebAssembly.Instance(module).exports
export class Tenant extends Plain {
  spin() { spin() }
  hoard() { hoard(); return this.write() }
}`

// maxSoakChildren is how many new children fill a node's budget.
const maxSoakChildren = nodeMiB / 3 / 16

func skipWithoutV8(t *testing.T) {
	t.Helper()
	rt := js.New(js.Config{})
	defer rt.Close()
	if _, err := rt.FindV8(); err != nil {
		t.Skip(err)
	}
}

// The load of TestSoak runs on V8, with two more culprits in WebAssembly. It lasts twice as long,
// so that the memory can be compared across deployments.
func TestSoakV8(t *testing.T) {
	slowtest.Step(t, "soak-v8")
	skipWithoutV8(t)
	dir := t.TempDir()
	save(t, dir, files{"worker.js": soakWorker, "wrangler.json": soakProject,
		"wasm.js": soakWithWasm, "culprits.wasm": culpritsWasm})
	replace(t, dir, "wrangler.json", "worker.js", "wasm.js")
	s := startSoak(t, dir, slices.Concat(culprits, []culprit{{"hoarder", "hoard", true},
		{"spinner", "spin", false}}), "--engine", "v8")

	watching, stop := context.WithTimeout(t.Context(), 2**soakTime)
	defer stop()
	var samples [][]sample
	s.running.Go(func() { samples = s.sampleNodes(watching) })
	s.runLoad(2 * *soakTime)
	s.checkSamples(samples)
	s.killInLoops()
	s.checkRestart()
}

// sample describes a node at one moment.
type sample struct {
	children           int
	childMiB, totalMiB int // private memory: of the children, and with the node's own
}

// sampleNodes returns the samples of each node.
func (s *soak) sampleNodes(ctx context.Context) [][]sample {
	samples, used := make([][]sample, len(s.All)), map[int]time.Duration{}
	for waitUntil(ctx, time.Now().Add(250*time.Millisecond)) {
		children := listChildren(s.All...)
		for i, n := range s.All {
			var count, kib int
			for _, c := range children {
				if c.parent == n.PID() {
					count, kib = count+1, kib+readPrivateKiB(c.pid)
					used[c.pid] = c.cpu
				}
			}
			samples[i] = append(samples[i],
				sample{count, kib >> 10, (kib + readPrivateKiB(n.PID())) >> 10})
		}
	}
	var cpu time.Duration
	for _, d := range used {
		cpu += d
	}
	s.t.Logf("%d children have used %v of CPU time", len(used), cpu.Round(time.Second))
	return samples
}

// checkSamples compares the last quarter of the load with the second. In the first, the objects
// come into being.
func (s *soak) checkSamples(samples [][]sample) {
	for _, figure := range []struct {
		name         string
		read         func(sample) int
		limit, noise int
	}{
		{"children", func(a sample) int { return a.children }, maxSoakChildren, 2},
		{"MiB in children", func(a sample) int { return a.childMiB }, nodeMiB, 32},
		{"MiB with children", func(a sample) int { return a.totalMiB }, nodeMiB, 32},
	} {
		var means [4]float64 // of all nodes, in each quarter
		var peak int
		for _, all := range samples {
			for i, a := range all {
				peak = max(peak, figure.read(a))
				means[4*i/len(all)] += 4 * float64(figure.read(a)) / float64(len(all)*len(samples))
			}
		}
		s.t.Logf("a node's %s: %.0f by quarters, and at most %d", figure.name, means, peak)
		if peak == 0 || peak > figure.limit {
			s.t.Errorf("a node had %d %s, want 1 to %d", peak, figure.name, figure.limit)
		}
		if means[3] > 1.25*means[1]+float64(figure.noise) {
			s.t.Errorf("the %s keep growing", figure.name)
		}
	}
}

// killInLoops kills the nodes while JavaScript and WebAssembly loop. Such a child never reads its
// socket, so it cannot learn from there that its node is gone.
func (s *soak) killInLoops() {
	replace(s.t, s.project, "wrangler.json", `"cpu_ms": 1000`, `"cpu_ms": 300000`)
	s.does("deploy", immediate)
	before := map[int]time.Duration{}
	for _, c := range listChildren(s.All...) {
		before[c.pid] = c.cpu
	}
	for _, c := range s.breaks.culprits {
		if !c.leaks {
			s.running.Go(func() { _, _ = s.ask(c.key, request{operation: c.operation}) }) // fails
		}
	}
	var children []child
	cmdtest.EventuallyWithin(s.t, patience, "two children to loop", func() bool {
		children = listChildren(s.All...)
		looping := 0
		for _, c := range children {
			if c.cpu-before[c.pid] > 1500*time.Millisecond {
				looping++
			}
		}
		return looping >= 2
	})
	listSurvivors := func() []child {
		return slices.DeleteFunc(slices.Clone(children),
			func(c child) bool { _, runs := c.reread(); return !runs })
	}
	defer func() {
		for _, c := range listSurvivors() {
			_ = syscall.Kill(c.pid, syscall.SIGKILL) // the test has failed already
		}
	}()
	began := time.Now()
	for _, n := range s.All {
		check(s.t, syscall.Kill(n.PID(), syscall.SIGKILL)) // not its process group
	}
	cmdtest.EventuallyWithin(s.t, patience, "the children to end with their nodes",
		func() bool { return len(listSurvivors()) == 0 })
	s.t.Logf("%d children ended within %v of their nodes", len(children),
		time.Since(began).Round(time.Millisecond))
}

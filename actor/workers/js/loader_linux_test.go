package js_test

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// These tests look at the whole process, so they are not parallel.

func listOwnChildren(t *testing.T) (pids []string) {
	files, _ := filepath.Glob("/proc/self/task/*/children") // the pattern is valid
	if len(files) == 0 {
		t.Skip("this kernel does not list the children of a process")
	}
	for _, file := range files {
		text, _ := os.ReadFile(file) // a thread may have ended
		pids = append(pids, strings.Fields(string(text))...)
	}
	return pids
}

func TestAKilledChildFailsOnlyItsCall(t *testing.T) {
	s := newLoaderSite(t, js.Config{})
	s.is(`return use(env.LOADER.get("healthy", () => counter))`, "1")
	const get = `env.LOADER.get("a", () => code("if (arg) { console.log('spins'); for (;;); } " +
		"return ++count"))`

	// Without ready children, the next process is that of the load.
	s.rt.DropReady()
	s.eventually("no child is being started", s.rt.HasNoReady)
	before := listOwnChildren(t)
	kill := func() {
		for _, text := range listOwnChildren(t) {
			pid, _ := strconv.Atoi(text)
			if !slices.Contains(before, text) {
				_ = syscall.Kill(pid, syscall.SIGKILL) // the one before may be gone
			}
		}
	}

	done := make(chan bool)
	go func() {
		defer close(done)
		s.is(`return use(`+get+`, true)`, "Error: the Worker test (loaded code) (version 1) has "+
			"failed: the isolate is broken: its process was killed")
	}()
	s.eventually("it spins", func() bool { return strings.Contains(s.world.Log(), "spins") })
	kill()
	<-done
	s.is(`return use(`+get+`)`, "1")

	kill() // while it is idle
	s.eventually("the exit is known", s.rt.HasLostChild)
	s.is(`return [await use(`+get+`), await use(env.LOADER.get("healthy", () => counter))]`,
		"[1,2]")
	if broken, failed := s.rt.Broken(), s.rt.Isolates().LoadsFailed; broken != 0 || failed != 2 {
		t.Errorf("%d isolates have broken, and %d loads have failed", broken, failed)
	}
	s.wantLines("level=ERROR", 0)
}

func TestManyLoadsLeaveNothing(t *testing.T) {
	s := newLoaderSite(t, js.Config{})
	s.rt.DropReady()
	// Each round has a call, a callback, a stream, and code that does not load.
	const round = `await Promise.all([
		use(env.LOADER.load(counter)),
		use(env.LOADER.load(code("return arg()")), () => 1),
		env.LOADER.load(code("return new Response(new Response('a'.repeat(1e5)).body)"))
			.getEntrypoint().fetch("http://l/").then(response => response.text()),
		use(env.LOADER.load(code("}"))).catch(() => {})]); return Response.json(0)`
	inObject := fmt.Sprintf("return inside(%q)", round)
	s.want(round, "0")
	s.want(inObject, "0")

	measure := func() []int {
		s.rt.Used() // collects the stubs
		descriptors, _ := os.ReadDir("/proc/self/fd")
		bytes := s.rt.Memory().Bytes
		return []int{len(listOwnChildren(t)), len(descriptors), runtime.NumGoroutine(),
			bytes["programs"], bytes["calls"] + bytes["bodies"], bytes["isolates"]}
	}
	s.eventually("the first children have gone", func() bool {
		s.rt.Used()
		return s.rt.Isolates().Loaded == 0 && s.rt.HasNoReady()
	})
	before := measure()
	before[len(before)-1] += 4 << 20 // the heaps of the host vary

	s.rt.Keep([]*program.Program{s.program})
	rounds := slowtest.Pick(4, 1250)
	for i := 0; i < rounds && !t.Failed(); i++ {
		s.want(round, "0")
		s.want(inObject, "0")
	}
	s.rt.DropReady()

	var after []int
	defer func() {
		t.Logf("processes, descriptors, goroutines and bytes: %v, then %v", before, after)
	}()
	s.eventually("nothing is left", func() bool {
		after = measure()
		for i, n := range after {
			if n > before[i] {
				return false
			}
		}
		return true
	})
	if loads := s.rt.Isolates().Loads; loads != uint64(8*rounds+8) {
		t.Errorf("%d children were started in %d rounds", loads, rounds)
	}
}

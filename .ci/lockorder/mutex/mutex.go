package lockorder

import (
	"fmt"
	"os"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"sync"
)

// Mutex is a sync.Mutex. The tag of C's only field is its name.
type Mutex[C any] struct {
	mu sync.Mutex
	by uintptr // the goroutine that locked it: another may unlock it
}

func (m *Mutex[C]) Lock() {
	g := self()
	take(g, m, name[C]())
	m.mu.Lock()
	m.by = g
}

// TryLock never waits, and the lock may pass to another goroutine: it has no place in the order.
func (m *Mutex[C]) TryLock() bool { return m.mu.TryLock() }

func (m *Mutex[C]) Unlock() {
	drop(m.by, m)
	m.mu.Unlock()
}

// RWMutex is a sync.RWMutex. A reader counts as a writer: a writer that waits keeps readers out.
type RWMutex[C any] struct {
	mu sync.RWMutex
	by uintptr
}

func (m *RWMutex[C]) Lock() {
	g := self()
	take(g, m, name[C]())
	m.mu.Lock()
	m.by = g
}

// TryLock never waits: it has no place in the order.
func (m *RWMutex[C]) TryLock() bool { return m.mu.TryLock() }

func (m *RWMutex[C]) Unlock() {
	drop(m.by, m)
	m.mu.Unlock()
}

func (m *RWMutex[C]) RLock() {
	take(self(), m, name[C]())
	m.mu.RLock()
}

func (m *RWMutex[C]) RUnlock() {
	drop(self(), m)
	m.mu.RUnlock()
}

func name[C any]() string { return string(reflect.TypeFor[C]().Field(0).Tag) }

// self is the address of the calling goroutine's descriptor in the runtime.
func self() uintptr

type holding struct {
	mutex any
	name  string
}

var (
	mu    sync.Mutex
	held  = map[uintptr][]holding{} // by goroutine
	known = map[[2]string]bool{}    // pairs that were reported
)

func take(g uintptr, m any, name string) {
	h := holding{mutex: m, name: name}
	mu.Lock()
	defer mu.Unlock()
	for _, outer := range held[g] {
		if pair := [2]string{outer.name, name}; !allowed(pair) && !known[pair] {
			known[pair] = true
			report(outer, h)
		}
	}
	held[g] = append(held[g], h)
}

// allowed: the outer lock is in the table, and the inner one is below it, or not in the table.
func allowed(pair [2]string) bool {
	outer, inner := slices.Index(order, pair[0]), slices.Index(order, pair[1])
	return outer >= 0 && (inner < 0 || inner > outer)
}

func drop(g uintptr, m any) {
	mu.Lock()
	defer mu.Unlock()
	if remove(g, m) {
		return
	}
	for other := range held { // a reader's lock that another goroutine gives back
		if remove(other, m) {
			return
		}
	}
}

func remove(g uintptr, m any) bool {
	list := held[g]
	for i := len(list) - 1; i >= 0; i-- {
		if list[i].mutex != m {
			continue
		}
		if list = slices.Delete(list, i, i+1); len(list) == 0 {
			delete(held, g)
		} else {
			held[g] = list
		}
		return true
	}
	return false
}

// report appends to a file: go test shows the output of failed packages only, and a test may start
// other processes.
func report(outer, inner holding) {
	f, err := os.OpenFile(os.Getenv("LOCKORDER_REPORTS"),
		os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		panic(err)
	}
	defer f.Close()
	fmt.Fprintf(f, "%s is taken while %s is held\n%s\n", inner.name, outer.name, formatStack())
}

// formatStack returns the callers of Lock, one of which has usually taken the outer lock. To record
// where each lock is taken would slow all tests.
func formatStack() string {
	var b strings.Builder
	var callers [24]uintptr
	frames := runtime.CallersFrames(callers[:runtime.Callers(5, callers[:])])
	for more := true; more; {
		var f runtime.Frame
		if f, more = frames.Next(); f.Function != "" {
			fmt.Fprintf(&b, "    %s %s:%d\n", f.Function[strings.LastIndexByte(f.Function, '/')+1:],
				f.File, f.Line)
		}
	}
	return b.String()
}

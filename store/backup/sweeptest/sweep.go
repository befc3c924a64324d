package sweeptest

import (
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"sync"
	"syscall"
	"testing"
)

var from = flag.Int("sweep.from", 0, "skip the failure points before this one")

// Sweep says which failure points a test tries.
type Sweep struct {
	Sample func(n, k int) []int // slowtest.Sample, which this layer cannot import
	Quick  int                  // how many a quick run tries
	Least  int                  // with fewer points, the trial no longer covers its tool
}

// Run calls trial once to count the operations, and then once for each chosen failure point.
func (s Sweep) Run(t testing.TB, trial func(*Fault)) {
	t.Helper()
	clean := try(t, 0, trial)
	if clean.count < s.Least || clean.outcome != nil {
		t.Fatalf("a run without a failure has %d operations, want at least %d; it returns %v",
			clean.count, s.Least, clean.outcome)
	}

	var tried, reached, reported int
	for _, at := range s.Sample(clean.count, s.Quick) {
		if at < *from {
			continue
		}

		f := try(t, at, trial)
		tried++
		if f.failed != "" {
			reached++
		} else if f.count < s.Least { // work in the background makes the number vary
			t.Errorf("a run has ended after %d operations, want at least %d", f.count, s.Least)
		}
		if f.outcome != nil {
			reported++
		}
	}

	t.Logf("%d failure points, %d tried, %d reached, %d reported", clean.count, tried, reached,
		reported)
}

func try(t testing.TB, at int, trial func(*Fault)) *Fault {
	t.Helper()
	f := &Fault{Err: syscall.EIO, at: at}
	defer func() { // also after t.Fatal
		if t.Failed() {
			f.mu.Lock()
			defer f.mu.Unlock()
			t.Fatalf("at -sweep.from=%d (%s), the tool has returned: %v", at, f.failed, f.outcome)
		}
	}()

	trial(f)
	return f
}

// Fault fails one operation. Its methods are safe for concurrent use.
type Fault struct {
	Err error // the cause of the failure, EIO by default; set it before During

	at     int           // the operation that fails, counted from 1; 0: none
	exited chan struct{} // closed by Exit; During makes it, because it may run in virtual time

	mu      sync.Mutex
	isArmed bool
	count   int
	failed  string // describes the operation, once it has failed
	outcome error  // of the tool
}

// ErrExited means that the tool has ended its process: see [Fault.Exit].
var ErrExited = errors.New("the process has exited")

// During runs a tool and returns its error. Operations count, and fail, only meanwhile. A trial
// calls it once.
func (f *Fault) During(tool func() error) error {
	f.mu.Lock()
	f.isArmed = true
	f.exited = make(chan struct{})
	f.mu.Unlock()

	done := make(chan error, 1)
	go func() {
		defer close(done) // also after t.Fatal
		done <- tool()
	}()
	var err error
	select {
	case err = <-done:
	case <-f.exited:
	}

	f.mu.Lock()
	defer f.mu.Unlock()
	f.isArmed = false
	if f.outcome == nil {
		f.outcome = err
	}
	return f.outcome
}

// Check counts an operation, and returns an error if it is the one that fails.
func (f *Fault) Check(op, name string) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.isArmed {
		return nil
	}

	f.count++
	if f.count != f.at {
		return nil
	}
	f.failed = fmt.Sprintf("%s %.100q", op, name)
	return &fs.PathError{Op: op, Path: fmt.Sprintf("%.100q", name), Err: f.Err}
}

// CheckRead is Check for store.Options.BeforeRead.
func (f *Fault) CheckRead(key []byte) error { return f.Check("read the key", string(key)) }

// Exit stands for the end of the tool's process, and never returns. [Fault.During] returns
// ErrExited, and the tool's other goroutines stop at their next use of the disk.
func (f *Fault) Exit(why string) {
	f.mu.Lock()
	if !errors.Is(f.outcome, ErrExited) {
		f.outcome = fmt.Errorf("%w: %s", ErrExited, why)
		close(f.exited)
	}
	f.mu.Unlock()
	select {}
}

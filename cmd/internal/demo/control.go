package demo

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"sync"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/transport/outage"
)

// witnessClass is the class that `demo` needs in addition to Counter.
const witnessClass = "DemoWitness"

// Control lets `demo` control one of its nodes. The demo writes the lines cut, heal and go to the
// process, which answers each with "control: LINE".
type Control struct {
	Net  outage.Switch
	open chan struct{} // closed by go; then the waiting events continue

	mu  sync.Mutex
	out io.Writer
}

// NewControl returns a Control that answers on out.
func NewControl(out io.Writer) *Control { return &Control{open: make(chan struct{}), out: out} }

// Run obeys the lines from in until it ends.
func (c *Control) Run(in io.Reader) {
	lines := bufio.NewScanner(in)
	var once sync.Once
	for lines.Scan() {
		switch line := lines.Text(); line {
		case "cut":
			c.Net.Cut()
		case "heal":
			c.Net.Heal()
		case "go":
			once.Do(func() { close(c.open) })
		default:
			c.say("control: unknown command %q: want cut, heal or go", line)
			continue
		}
		c.say("control: %s", lines.Text())
	}
}

func (c *Control) say(format string, args ...any) {
	c.mu.Lock()
	defer c.mu.Unlock()
	fmt.Fprintf(c.out, format+"\n", args...)
}

// Class returns the witness. Its events print on the process's stdout how they ended.
func (c *Control) Class() actor.Class {
	return actor.Define(witnessClass,
		func(_ context.Context, s *actor.State) (*witness, error) { return &witness{s, c}, nil })
}

type witness struct {
	s *actor.State
	c *Control
}

// holdTime bounds how long an event waits for go.
const holdTime = 20 * time.Second

// Process returns the ID of the process that answers.
func (w *witness) Process(context.Context) (int, error) { return os.Getpid(), nil }

// Touch reads and writes storage.
func (w *witness) Touch(ctx context.Context) (int64, error) {
	n, _, err := actor.Get[int64](ctx, w.s.Storage(), "n")
	if err != nil {
		return 0, err
	}
	return n + 1, w.s.Storage().Put(ctx, "n", n+1)
}

// Store waits and then touches storage.
func (w *witness) Store(ctx context.Context) (int64, error) {
	if err := w.hold(); err != nil {
		return 0, err
	}
	n, err := w.Touch(ctx)
	if err != nil {
		w.c.say("%v: then %v", w.s.ID(), err)
		return 0, err
	}
	w.c.say("%v: then stored %d", w.s.ID(), n)
	return n, nil
}

// Compute waits and then only computes.
func (w *witness) Compute(context.Context) (int64, error) {
	if err := w.hold(); err != nil {
		return 0, err
	}
	sum := int64(0)
	for i := range int64(1_000_000) {
		sum += i
	}
	w.c.say("%v: computed %d", w.s.ID(), sum)
	return sum, nil
}

// hold ignores the event's context, because the demonstration needs code that does not stop.
func (w *witness) hold() error {
	w.c.say("%v: running", w.s.ID())
	t := time.NewTimer(holdTime)
	defer t.Stop()
	select {
	case <-w.c.open:
		return nil
	case <-t.C:
		return actor.Fail("held", "the command go did not arrive within %v", holdTime)
	}
}

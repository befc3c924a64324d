//go:build linux && slow

package nemesis

import (
	"fmt"
	stdnet "net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// timerDelay is the length of the timers that a pause interrupts.
const timerDelay = 3 * time.Second

// witness is the server that testdata/pause fetches. An attempt can leave its mark only after the
// witness's reply and the delay in it. So the witness knows which attempts cannot have sent
// anything before the pause, and never blames a request that had already left.
type witness struct {
	url             string
	timers, replies chan struct{} // closed to release the attempts that wait for each

	mu       sync.Mutex
	attempts []attempt
	marks    []string
	due      time.Time // no timer fires earlier
}

// attempt is one execution of a task, which is named WAITER-NUMBER.
type attempt struct {
	task, mark string
	from       string // address of its node
}

func (a attempt) waiter() string { return a.task[:strings.LastIndex(a.task, "-")] }

func (a attempt) hasTimer() bool { return strings.HasSuffix(a.waiter(), "timer") }

func startWitness(t *testing.T) *witness {
	t.Helper()
	l, err := stdnet.Listen("tcp", clientIP+":0")
	if err != nil {
		t.Fatal(err)
	}
	w := &witness{url: "http://" + l.Addr().String(), timers: make(chan struct{}),
		replies: make(chan struct{})}

	mux := http.NewServeMux()
	mux.HandleFunc("/wait/{task}", w.serveWait)
	mux.HandleFunc("/mark/{mark}", func(_ http.ResponseWriter, r *http.Request) {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.marks = append(w.marks, r.PathValue("mark"))
	})
	server := &http.Server{Handler: mux}
	go func() { _ = server.Serve(l) }() // until Close
	t.Cleanup(func() { _ = server.Close() })
	return w
}

func (w *witness) serveWait(rw http.ResponseWriter, r *http.Request) {
	a := attempt{task: r.PathValue("task")}
	a.from, _, _ = strings.Cut(r.RemoteAddr, ":")
	w.mu.Lock()
	a.mark = fmt.Sprintf("%s.%d", a.task, len(w.attempts))
	w.attempts = append(w.attempts, a)
	w.mu.Unlock()

	release := w.replies
	if a.hasTimer() {
		release = w.timers
	}
	select {
	case <-release:
	case <-r.Context().Done():
		return
	}

	var delay time.Duration
	if a.hasTimer() {
		delay = time.Until(w.due) // due was set before the release
	}
	fmt.Fprintf(rw, `{"mark": %q, "delay": %d}`, a.mark, delay.Milliseconds())
}

func (w *witness) hasSeen(task string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.ContainsFunc(w.attempts, func(a attempt) bool { return a.task == task })
}

func (w *witness) fetched() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.marks)
}

func (w *witness) attemptsOn(p *process) []attempt {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(w.attempts),
		func(a attempt) bool { return a.from != nodeIP(p.number) })
}

// busiest returns the node that has the most attempts of its rarest waiter.
func (w *witness) busiest(nodes []*process) *process {
	rarest := func(p *process) int {
		counts := make([]int, len(waiters))
		for _, a := range w.attemptsOn(p) {
			counts[slices.Index(waiters, a.waiter())]++
		}
		return slices.Min(counts)
	}
	return slices.MaxFunc(nodes, func(a, b *process) int { return rarest(a) - rarest(b) })
}

func (w *witness) startTimers() {
	w.due = time.Now().Add(timerDelay)
	close(w.timers)
}

// paused releases the replies, and returns the attempts that were still waiting on the paused node.
func (w *witness) paused(p *process) []attempt {
	caught := w.attemptsOn(p)
	if time.Until(w.due) < timerDelay/4 { // the pause came too late to be sure
		caught = slices.DeleteFunc(caught, attempt.hasTimer)
	}
	close(w.replies)
	return caught
}

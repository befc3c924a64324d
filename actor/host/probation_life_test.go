package host

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
)

// fakeProcesses is a cluster whose former owners answer from a time on.
type fakeProcesses struct {
	answersAt time.Time // zero: never
	isOutage  bool

	mu  sync.Mutex
	log strings.Builder
}

func (*fakeProcesses) Self() Process               { return Process{Node: 1, Boot: 1} }
func (p *fakeProcesses) EndedWithAll(Process) bool { return p.isOutage }

func (p *fakeProcesses) Lives(context.Context, Process) bool {
	return !p.answersAt.IsZero() && !time.Now().Before(p.answersAt)
}

func (p *fakeProcesses) Write(line []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.log.Write(line)
}

func (p *fakeProcesses) countBlames() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return strings.Count(p.log.String(), "may end the process")
}

// onProbation runs test while a repeated call of the object "bad" is in progress.
func onProbation(t *testing.T, test func(*testing.T, *world, *fakeProcesses)) {
	p := new(fakeProcesses)
	opts := Options{Processes: p, Logger: slog.New(slog.NewTextHandler(p, nil))}
	inWorld(t, opts, func(t *testing.T, w *world) {
		w.auto()
		k := &killer{end: make(chan struct{})}
		defer close(k.end)
		w.does("die", func(context.Context, *probe) (string, error) { k.run(); return "", nil })

		w.ownerDies()
		w.send("bad", "Do", "die", withKey("1"), func(c *Call) { c.Repeated = true })
		k.want(w, 1)
		test(t, w, p)
	})
}

func TestLogBlamesNoObjectForAnOwnerThatAnswers(t *testing.T) {
	for _, after := range []time.Duration{0, 2 * time.Second} {
		onProbation(t, func(t *testing.T, w *world, p *fakeProcesses) {
			p.answersAt = time.Now().Add(after)
			w.ownerDies()
			w.h.Quarantined()

			time.Sleep(5 * time.Second)
			w.send("bad", "Read", nil).want(int64(0))
			if n := p.countBlames(); n != 0 {
				t.Errorf("%d errors about an owner that answers after %v", n, after)
			}
		})
	}
}

func TestLogBlamesAnObjectOnceThoughItsShardMovesOn(t *testing.T) {
	onProbation(t, func(t *testing.T, w *world, p *fakeProcesses) {
		w.ownerDies()
		w.send("bad", "Read", nil).fails(actor.ErrQuarantined, actor.DidNotRun)
		w.died = false
		w.takeOver(true)

		time.Sleep(5 * time.Second)
		w.send("bad", "Read", nil).fails(actor.ErrQuarantined, actor.DidNotRun)
		if n := p.countBlames(); n != 1 {
			t.Errorf("%d errors, want 1", n)
		}
	})
}

func TestOutageOfAllNodesQuarantinesNoObjectOnProbation(t *testing.T) {
	onProbation(t, func(t *testing.T, w *world, p *fakeProcesses) {
		time.Sleep(slotTime) // the call outlives its owner here, and keeps its slot so long
		p.isOutage = true
		w.ownerDies()
		if all := w.h.Quarantined(); len(all) > 0 {
			t.Errorf("in quarantine: %v", all)
		}
	})
}

func TestStopInGoodOrderIsNoDeathOfAnEventThatItCuts(t *testing.T) {
	onProbation(t, func(t *testing.T, w *world, p *fakeProcesses) {
		w.h.noteSurvival()
		w.ownerDies()
		if all := w.h.Quarantined(); len(all) > 0 {
			t.Errorf("in quarantine: %v", all)
		}
	})
}

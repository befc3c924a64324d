package admin

import (
	"context"
	"encoding/json"
	"fmt"
	"sync"
	"time"

	"github.com/ringfence/ringfence/node/health"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/transport"
)

const (
	// surveyTime is how long members have to answer. It must exceed reachTime, which a checkup
	// takes while a member is cut off.
	surveyTime = reachTime + 500*time.Millisecond
	// surveyWait is how long a caller waits for a survey. It must stay below the request timeout.
	surveyWait = surveyTime + 300*time.Millisecond
	surveyLife = time.Second // how long its result is used again
	busyPause  = 200 * time.Millisecond
)

// survey is one gathering of facts from the members.
type survey[T any] struct {
	done  chan struct{} // closed once the other fields are set
	facts T
	began time.Time
	ended time.Time
}

// surveys lets callers share a survey. Only one runs at a time, so scrapes cannot pile up work in
// a process that is stuck. None runs unless somebody asks.
type surveys[T any] struct {
	mu   sync.Mutex
	last *survey[T]
}

// get returns fresh facts, which the caller must not change. If there are none in time, it does not
// fall back on older ones: those might say that all is well.
func (s *surveys[T]) get(ctx context.Context, gather func() T) (facts T, ok bool) {
	v := s.current(gather)
	ctx, cancel := context.WithTimeout(ctx, surveyWait)
	defer cancel()
	select {
	case <-v.done:
		return v.facts, true
	case <-ctx.Done():
		return facts, false
	}
}

func (s *surveys[T]) current(gather func() T) *survey[T] {
	s.mu.Lock()
	defer s.mu.Unlock()
	if v := s.last; v != nil {
		select {
		case <-v.done:
			if time.Since(v.ended) < surveyLife && time.Since(v.began) < surveyWait+surveyLife {
				return v
			}
		default:
			return v
		}
	}
	v := &survey[T]{done: make(chan struct{}), began: time.Now()}
	s.last = v
	go func() {
		defer close(v.done)
		v.facts = gather()
		v.ended = time.Now()
	}()
	return v
}

func (a *Admin) answerHealth(ctx context.Context, _ []byte) ([]byte, error) {
	return encodeJSON(health.Diagnose(a.healthFacts(ctx)))
}

func (a *Admin) healthFacts(ctx context.Context) *health.Facts {
	if f, ok := a.surveys.get(ctx, a.survey); ok {
		return f
	}
	return &health.Facts{Unchecked: fmt.Sprintf("node %s is stuck or overloaded", a.cfg.Node)}
}

// survey asks all members for their status and their checkup, as the command doctor does, opening
// about two short connections per member. A node without a ring knows only of itself.
func (a *Admin) survey() *health.Facts {
	ctx, cancel := context.WithTimeout(context.Background(), surveyTime)
	defer cancel()
	members := a.members()
	if members == nil {
		return &health.Facts{
			Status:    ops.Status{Nodes: []ops.NodeStatus{a.self(ctx).NodeStatus}},
			Checkups:  []health.Checkup{a.askCheckup(ctx, a.cfg.Node)},
			Unchecked: fmt.Sprintf("node %s has no ring yet", a.cfg.Node),
		}
	}
	f := &health.Facts{Checkups: make([]health.Checkup, len(members))}
	var wg sync.WaitGroup
	for i, m := range members {
		wg.Go(func() { f.Checkups[i] = a.askCheckup(ctx, m.ID) })
	}
	if s, err := a.status(ctx); err != nil {
		f.Unchecked = err.Error()
	} else {
		f.Status = *s
	}
	wg.Wait()
	return f
}

func (a *Admin) askCheckup(ctx context.Context, id ring.NodeID) health.Checkup {
	c := health.Checkup{Node: id.String()}
	if id == a.cfg.Node {
		c.Checkup = a.checkup(ctx, reachLife)
		return c
	}

	ask := func() ([]byte, error) {
		return a.askForState(ctx, id, requestCheckup, []byte(`{"often":true}`))
	}
	b, err := ask()
	for isBusy(err) && sleep.For(ctx, busyPause) == nil {
		b, err = ask()
	}

	if _, refused := transport.Answer(err); refused {
		c.Refusal = err.Error()
		return c
	}
	if err == nil {
		err = json.Unmarshal(b, &c.Checkup)
	}
	if err != nil {
		return health.Checkup{Node: c.Node, Failure: err.Error()}
	}
	c.Ahead = time.Until(c.Now) // a node reads its clock last
	return c
}

// isBusy reports whether a node has refused a request because it is starting or busy.
func isBusy(err error) bool {
	_, refused := transport.Answer(err)
	return refused && transport.Transient(err)
}

package host

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor/flow"
	"github.com/ringfence/ringfence/actor/host/tail"
)

func (w *world) tailIf(watched bool) {
	if !watched {
		return
	}
	if _, err := w.h.Tail().Read(context.Background(), &tail.Question{Reader: "a"}); err != nil {
		w.t.Fatal(err)
	}
}

// wantEvidence checks that a search finds one error, whose first frame has a text.
func (w *world) wantEvidence(search, frame string) {
	w.t.Helper()
	found := w.h.Tail().ListErrors(tail.Filter{Search: search}, time.Time{})
	if len(found) != 1 || !strings.Contains(strings.Split(found[0].Stack, "\n")[0], frame) {
		w.t.Errorf("a search for %s finds %+v", search, found)
	}
}

func TestFailedMethodKeepsItsEvidence(t *testing.T) {
	for _, watched := range []bool{false, true} {
		inWorld(t, Options{}, func(t *testing.T, w *world) {
			w.auto()
			w.tailIf(watched)
			for name, end := range map[string]func() error{
				"succeeds": func() error { return nil },
				"fails":    func() error { return errors.New("no") },
				"panics":   func() error { panic("boom") },
			} {
				w.does(name, func(_ context.Context, p *probe) (string, error) {
					p.s.Logger().Info("checkout", "customer", "who-"+name)
					return "", end()
				})
				w.send("a", "Do", name)
				w.wait()
			}

			w.wantEvidence("who-fails", "")
			w.wantEvidence("who-panics", "event_evidence_test.go:")
			if got := w.h.Tail().ListErrors(tail.Filter{Search: "who-s"}, time.Time{}); got != nil {
				t.Errorf("the line of a healthy event is kept: %+v", got)
			}
		})
	}
}

func TestFailedStepKeepsItsEvidence(t *testing.T) {
	for _, watched := range []bool{false, true} {
		inFlows(t, func(f *flow.Flow, _ int) error {
			f.Logger().Info("the customer")
			return cmp.Or(f.Do("reserve", taking(0)), f.Do("charge", func(context.Context) error {
				f.Logger().Info("the card")
				panic("boom")
			}))
		}, func(w *world) {
			w.tailIf(watched)
			w.send("k", "Start", 0)
			w.pass(3 * time.Second)

			w.wantEvidence("the customer", "event_evidence_test.go:")
			w.wantEvidence("the card", "event_evidence_test.go:")
		})
	}
}

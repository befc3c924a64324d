package node_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/transport/client"
)

// patient is an object that has any trouble on request.
type patient struct{ s *actor.State }

func (p *patient) Fill(ctx context.Context, keys int) error {
	for i := range keys {
		if err := p.s.Storage().Put(ctx, fmt.Sprintf("%04d", i), true); err != nil {
			return err
		}
	}
	return nil
}

func (p *patient) Refuse(_ context.Context, why string) error { return actor.Fail("no", "%s", why) }
func (p *patient) Crash(context.Context) error                { panic("ouch") }

func (p *patient) Wake(ctx context.Context) error {
	return p.s.Storage().SetAlarm(ctx, time.Now())
}

func (p *patient) Alarm(context.Context, actor.AlarmInfo) error { return errors.New("not now") }

// clinic is an application with patients, and with secrets.
type clinic struct{}

func (clinic) Hosted() ([]actor.Class, func(context.Context, actor.Access) error) {
	class := actor.Define("Patient",
		func(_ context.Context, s *actor.State) (*patient, error) { return &patient{s}, nil })
	return []actor.Class{class}, func(_ context.Context, a actor.Access) error {
		if a.Action == actor.ActionInspect && a.Object.Key == "secret" ||
			a.Action == actor.ActionTail && a.Object.Class == "Secret" {
			return errors.New("not for you")
		}
		return nil
	}
}

func (clinic) ServeWeb(ctx context.Context, ln net.Listener, _ *client.Client,
	_ *slog.Logger) error {
	<-ctx.Done()
	return ln.Close()
}

// TestFindObjectsInTrouble: summaries and the list of failing objects come from all nodes, wake
// nothing, and go on without a node that is dead.
func TestFindObjectsInTrouble(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := nodetest.StartApp(t, 3, clinic{})
		call := func(key, method string, arg any) {
			_ = c.Client().Object("Patient", key).Call(t.Context(), method, arg, nil) // many fail
			time.Sleep(time.Millisecond)
		}
		ask := func(name string, q, into any) error {
			body, _ := json.Marshal(q)
			b, err := c.Client().Request(t.Context(), "10.0.0.1:7420", name, body)
			if err != nil {
				return err
			}
			return json.Unmarshal(b, into)
		}
		must := func(name string, q, into any) {
			t.Helper()
			if err := ask(name, q, into); err != nil {
				t.Fatal(name, err)
			}
		}
		call("small", "Fill", 3)
		call("huge", "Fill", 2001)
		call("secret", "Fill", 1)
		call("crash", "Crash", nil)
		call("crash", "Refuse", "later")
		call("alarm", "Wake", nil)
		time.Sleep(time.Second)
		for i := range 110 {
			call(fmt.Sprint("picky", i), "Refuse", strings.Repeat("é", 1000))
		}
		must("evict", ops.ObjectRequest{Object: "Patient/small"}, &struct{}{})

		var s ops.Summaries
		must("summaries", ops.SummariesRequest{Objects: []string{"Patient/small", "Patient/huge",
			"Patient/secret", "Patient/crash", "Patient/alarm", "Patient/none"}}, &s)
		for key, right := range map[string]func(*ops.Summary) bool{
			"small": func(s *ops.Summary) bool { return *s == ops.Summary{Keys: 3, Bytes: 15} },
			"none":  func(s *ops.Summary) bool { return *s == ops.Summary{} },
			"huge":  func(s *ops.Summary) bool { return s.Partial && s.Keys == 2000 },
			"crash": func(s *ops.Summary) bool { return s.LastError.Code == "application" },
			"alarm": func(s *ops.Summary) bool {
				return s.Alarm.Failures == 1 && s.Alarm.Due.After(s.Alarm.At) &&
					s.LastError.Kind == "alarm"
			},
		} {
			if got := s.Summaries["Patient/"+key]; got == nil || !right(got) {
				t.Errorf("%s: %+v", key, got)
			}
		}
		if got, ok := s.Summaries["Patient/secret"]; ok {
			t.Errorf("Authorize has refused %+v", got)
		}
		if err := ask("summaries", ops.SummariesRequest{Objects: make([]string, 101)},
			&s); err == nil || !strings.Contains(err.Error(), "at most 100") {
			t.Errorf("too many objects: %v", err)
		}
		var i ops.Inspection
		must("inspect", ops.ObjectRequest{Object: "Patient/small"}, &i)
		if i.Active {
			t.Error("the summary has woken the object")
		}

		var f ops.Failing
		must("failing", ops.FailingRequest{}, &f)
		if len(f.Objects) != 100 || !f.More || len(f.Silent) > 0 {
			t.Fatalf("%d objects, more %v, silent %v", len(f.Objects), f.More, f.Silent)
		}
		for i, want := range []string{"Patient/crash 2 panic", "Patient/alarm 1 application",
			"Patient/picky109 1 application"} {
			o := f.Objects[i]
			if got := fmt.Sprint(o.Object, " ", o.Errors, " ", o.Gravest.Code); got != want ||
				len(o.Gravest.Error) > 510 {
				t.Errorf("place %d: %+v, want %s", i, o, want)
			}
		}
		must("failing", ops.FailingRequest{Class: "Other"}, &f)
		if len(f.Objects) > 0 {
			t.Errorf("of another class: %+v", f.Objects)
		}
		if err := ask("failing", ops.FailingRequest{Class: "Secret"}, &f); err == nil ||
			!strings.Contains(err.Error(), "not for you") {
			t.Errorf("Authorize refuses: %v", err)
		}

		c.Kill(2)
		time.Sleep(10 * time.Second)
		must("failing", ops.FailingRequest{}, &f)
		if len(f.Silent) != 1 || len(f.Objects) == 0 {
			t.Errorf("without a node: %d objects, silent %v", len(f.Objects), f.Silent)
		}
		s = ops.Summaries{}
		must("summaries", ops.SummariesRequest{Objects: []string{"Patient/small"}}, &s)
		if got := s.Summaries["Patient/small"]; got == nil || got.Keys != 3 {
			t.Errorf("without a node: %+v", got)
		}
	})
}

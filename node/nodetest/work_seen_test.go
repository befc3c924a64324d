package nodetest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/flow"
	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/actor/stock"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/transport"
)

// bureau has work that fails until the test mends it.
type bureau struct {
	s      *actor.State
	mended *atomic.Bool
}

func bureauClass(mended *atomic.Bool) actor.Class {
	return actor.Define("Bureau", func(_ context.Context, s *actor.State) (*bureau, error) {
		return &bureau{s, mended}, nil
	})
}

var otherBureau = actor.ID{Class: "Bureau", Key: "other"}

func (b *bureau) Open(ctx context.Context) error {
	return errors.Join(
		b.s.Schedule(ctx, "yearly", actor.Cron("0 8 1 6 *", "Europe/Berlin"), "Note", "yearly"),
		b.s.Schedule(ctx, "audit", actor.At(time.Now()), "Break", nil),
		b.s.Storage().SetExpiry(ctx, time.Now().Add(time.Hour)),
		b.s.Storage().SetIndex(ctx, "size", int64(7), "small"),
		b.Post(ctx))
}

func (b *bureau) Post(ctx context.Context) error {
	return errors.Join(b.s.Send(ctx, otherBureau, "Break", nil, actor.ReplyTo("Heard", "tag")),
		b.s.Send(ctx, otherBureau, "Note", "second"))
}

func (b *bureau) Stray(ctx context.Context) error {
	return errors.Join(b.s.Send(ctx, actor.ID{Class: "Gone", Key: "x"}, "Add", nil),
		b.s.Send(ctx, actor.ID{Class: "Bureau", Key: "strict"}, "Refuse", nil))
}

func (b *bureau) Later(ctx context.Context) error {
	return b.s.Schedule(ctx, "later", actor.At(time.Now().Add(20*time.Second)), "Note", "later")
}

// Flood adds 1,000 schedules, and as many messages behind one that fails.
func (b *bureau) Flood(ctx context.Context, round int) (err error) {
	for i := 0; i < 1000 && err == nil; i++ {
		at, method := time.Now().Add(time.Hour), "Break"
		if round == 9 && i == 999 {
			at = time.Now()
		}
		err = errors.Join(b.s.Schedule(ctx, fmt.Sprint(round, "-", i), actor.At(at), method, nil),
			b.s.Send(ctx, actor.ID{Class: "Bureau", Key: fmt.Sprint("to", round/9)}, method, nil))
	}
	return err
}

func (b *bureau) Break(context.Context) error {
	if b.mended.Load() {
		return nil
	}
	return errors.New("the printer is jammed")
}

func (b *bureau) Refuse(context.Context) error { return actor.Fail("closed", "come back later") }

func (b *bureau) Heard(ctx context.Context, r actor.Reply) error {
	if r.Err == nil {
		return nil
	}
	return b.Note(ctx, r.Tag+":"+r.Err.App)
}

func (b *bureau) Note(ctx context.Context, text string) error {
	var notes string
	_, err := b.s.Storage().Get(ctx, "notes", &notes)
	return errors.Join(err, b.s.Storage().Put(ctx, "notes", notes+text+" "))
}

// overseen is a cluster of bureaus with an operator.
type overseen struct {
	*Cluster
	t      *testing.T
	mended atomic.Bool
}

func oversee(t *testing.T, nodes int) *overseen {
	o := &overseen{t: t}
	o.Cluster = start(t, nodes, 2*nodes, stock.Counter(), bureauClass(&o.mended))
	return o
}

func (o *overseen) addrs() (all []string) {
	for i := range o.Len() {
		if n := o.Node(i); n != nil {
			all = append(all, n.Addr())
		}
	}
	return all
}

func (o *overseen) operator() *ops.Client { return ops.New(o.Client(), o.addrs(), time.Minute) }

func (o *overseen) call(key, method string, arg, reply any) {
	o.t.Helper()
	if err := o.Client().Object("Bureau", key).Call(o.t.Context(), method, arg, reply); err != nil {
		o.t.Fatal(err)
	}
}

func (o *overseen) wantNotes(key, want string) {
	o.t.Helper()
	// Unlike a call, this request is repeated if it was sent to a node that has died.
	s, err := o.operator().Storage(o.t.Context(), ops.StorageRequest{Object: "Bureau/" + key})
	var notes string
	if err == nil && len(s.Storage) > 0 {
		err = actor.Unmarshal(s.Storage[0].Value, &notes)
	}
	if err != nil {
		o.t.Fatal(err)
	}
	if notes != want {
		o.t.Errorf("the notes of %s are %q, want %q", key, notes, want)
	}
}

func (o *overseen) inspect(key string) *ops.Inspection {
	o.t.Helper()
	i, err := o.operator().Inspect(o.t.Context(), "Bureau/"+key)
	if err != nil {
		o.t.Fatal(err)
	}
	return i
}

// findings returns the problems of a cause, each with its advice.
func (o *overseen) findings(cause string) (all []string) {
	o.t.Helper()
	time.Sleep(2 * time.Second) // a survey serves for a second
	h, err := o.operator().Health(o.t.Context())
	if err != nil {
		o.t.Fatal(err)
	}
	for _, x := range h.Findings {
		if x.Cause == cause {
			all = append(all, x.Problem+" | "+x.Advice)
		}
	}
	return all
}

func (o *overseen) wantFinding(cause string, texts ...string) {
	o.t.Helper()
	all := o.findings(cause)
	if !slices.ContainsFunc(all, func(s string) bool {
		return !slices.ContainsFunc(texts, func(text string) bool {
			return !strings.Contains(s,
				text)
		})
	}) {
		o.t.Errorf("no finding has %q: %q", texts, all)
	}
}

func TestInspectAndDropAfterAChangeOfOwner(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		o := oversee(t, 3)
		o.call("a", "Open", nil, nil)
		time.Sleep(2 * time.Second)
		o.Move("Bureau", "a")
		i := o.inspect("a")
		if i.ScheduleCount != 2 || i.SchedulesFailing != 1 || i.MessageCount != 2 ||
			i.MessagesFailing != 1 || i.Expiry.IsZero() || i.Held || len(i.Indexes) != 1 {
			t.Fatalf("%+v", i.InspectedWork)
		}
		first, second := i.Messages[0], i.Messages[1]
		for _, a := range []ops.Attempts{i.Schedules[0].Attempts, first.Attempts} {
			if a.Tries < 2 || !a.Next.After(a.Since) || !strings.Contains(a.LastError, "jammed") {
				t.Errorf("%+v", a)
			}
		}
		index, _ := json.Marshal(i.Indexes[0])
		if first.To != "Bureau/other" || first.Method != "Break" || first.ReplyTo != "Heard" ||
			second.Behind != first.ID || i.Schedules[1].Zone != "Europe/Berlin" ||
			string(index) != `{"index":"size","by":7,"value":"small"}` {
			t.Errorf("%+v, %s", i.InspectedWork, index)
		}

		drop := func(object, id string) error {
			_, err := o.operator().Drop(t.Context(), object, id)
			return err
		}
		for _, bad := range [][3]string{{"Bureau/a", "first", "is not the ID of a message"},
			{"Bureau/a", "", "is not the ID"}, {"Bureau/a", "0-0-9", "no such message waits"},
			{"Bureau/other", first.ID, "no such message waits"}} {
			if err := drop(bad[0], bad[1]); err == nil || errors.Is(err, ops.ErrMayHaveRun) ||
				!strings.Contains(err.Error(), bad[2]) {
				t.Errorf("%q: %v", bad, err)
			}
		}
		o.wantNotes("other", "")
		o.Kill(o.Owner("Bureau", "a"))
		if err := drop("Bureau/a", " "+first.ID+"\r\n"); err != nil {
			t.Fatal(err)
		}
		if err := drop("Bureau/a", first.ID); transport.CodeOf(err) != transport.CodeGone {
			t.Errorf("the second drop: %v", err)
		}
		o.waitFor(time.Minute, "the delivery of the other messages", func() string {
			if i := o.inspect("a"); i.MessageCount > 0 {
				return fmt.Sprint(i.Messages)
			}
			return ""
		})
		o.wantNotes("a", "tag:dropped ")
		o.wantNotes("other", "second ")
	})
}

// losing loses the response to the first request that drops a message.
type losing struct {
	ops.Sender
	lost bool
}

func (l *losing) Request(ctx context.Context, to, name string, body []byte) ([]byte, error) {
	b, err := l.Sender.Request(ctx, to, name, body)
	if !l.lost && !strings.Contains(string(body), "dry_run") {
		l.lost = true
		return nil, errors.New("the connection broke")
	}
	return b, err
}

// Pile sends n+6 messages, of which the first fails. Three ask for a reply.
func (b *bureau) Pile(ctx context.Context, n int) error {
	err := b.Post(ctx)
	for i := 0; i < n && err == nil; i++ {
		err = b.s.Send(ctx, otherBureau, "Note", "piled")
	}
	return errors.Join(err, b.Post(ctx), b.Post(ctx))
}

func TestDropAllToOneReceiver(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		o := oversee(t, 1)
		o.call("a", "Pile", 594, nil)
		o.call("a", "Stray", nil, nil)
		time.Sleep(100 * time.Millisecond)
		d, err := o.operator().DropAll(t.Context(), "Bureau/a", "Bureau/other")
		if err != nil || d.Dropped != 600 || d.Left != 0 {
			t.Fatalf("%+v, %v", d, err)
		}
		time.Sleep(time.Second)
		o.wantNotes("a", "tag:dropped tag:dropped tag:dropped ")
		o.wantNotes("other", "")
		if i := o.inspect("a"); i.MessageCount != 1 || i.Messages[0].To != "Gone/x" {
			t.Errorf("%+v", i.Messages)
		}
	})
}

func TestDropWhoseResponseIsLost(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		o := oversee(t, 1)
		o.call("a", "Post", nil, nil)
		time.Sleep(100 * time.Millisecond)
		_, err := ops.New(&losing{Sender: o.Client()}, o.addrs(), time.Minute).Drop(t.Context(),
			"Bureau/a", o.inspect("a").Messages[0].ID)
		if !errors.Is(err, ops.ErrMayHaveRun) {
			t.Errorf("%v", err)
		}
		time.Sleep(time.Second)
		o.wantNotes("a", "tag:dropped ")
	})
}

func TestTailOfSchedulesAndMessages(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		o := oversee(t, 1)
		o.call("a", "Open", nil, nil)
		time.Sleep(100 * time.Millisecond)
		o.call("a", "Stray", nil, nil)
		time.Sleep(100 * time.Millisecond)
		for method, want := range map[string][]string{
			"Break":  {"Bureau/a schedule audit [] true", "Bureau/other message  [Bureau/a] true"},
			"Add":    {"Gone/x message  [Bureau/a] true"},
			"Refuse": {"Bureau/strict message  [Bureau/a] false"},
		} {
			answer, err := o.operator().Tail(t.Context(), &tail.Question{Reader: method,
				Filter: tail.Filter{Method: method}, Since: time.Minute})
			if err != nil {
				t.Fatal(err)
			}
			var got []string
			for _, r := range answer.Records {
				got = append(got, fmt.Sprintf("%s/%s %s %s %v %v", r.Class, r.Key, r.Kind,
					r.Schedule, r.Chain, r.Retried))
			}
			slices.Sort(got)
			if !slices.Equal(slices.Compact(got), want) {
				t.Errorf("%s: %q, want %q", method, got, want)
			}
		}
		// The newest error is a result, and must not hide those that nobody hears.
		b, err := o.Client().Request(t.Context(), o.addrs()[0], "failing", []byte("{}"))
		var f ops.Failing
		if err = errors.Join(err, json.Unmarshal(b, &f)); err != nil || len(f.Objects) != 4 ||
			f.Objects[3].Object != "Bureau/strict" {
			t.Errorf("%s, %v", b, err)
		}
	})
}

func TestDoctorNamesAnUnknownClass(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		o := oversee(t, 1)
		o.call("a", "Later", nil, nil)
		o.Update(0, stock.Counter())
		time.Sleep(20 * time.Second)
		o.wantFinding("unknown-class", "Bureau/a", "does not know the class", "delete CLASS --all")
		if i := o.inspect("a"); i.Active || i.ScheduleCount != 1 {
			t.Errorf("%+v", i)
		}
		if err := o.operator().Delete(t.Context(),
			ops.DeleteRequest{Object: "Bureau/a"}); err != nil {
			t.Fatal(err)
		}
		if all := o.findings("unknown-class"); all != nil {
			t.Errorf("after the deletion: %q", all)
		}
	})
}

func TestDoctorNamesHeldWork(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		o := oversee(t, 1)
		line, err := ops.ParseLine(1, fmt.Appendf(nil, `{"object":"Bureau/a","expiry":%q}`,
			time.Now().Add(time.Hour).Format(time.RFC3339)))
		file := func(yield func(ops.Line, error) bool) { yield(line, err) }
		_, failed := o.operator().Import(t.Context(), file, ops.ImportOptions{})
		if err := errors.Join(failed, o.operator().Pause(t.Context(), file, nil)); err != nil {
			t.Fatal(err)
		}
		o.wantFinding("import", "Bureau/a", "schedules, messages and expiry")
		if i := o.inspect("a"); !i.Held || i.Expiry.IsZero() || i.Active {
			t.Errorf("%+v", i)
		}
	})
}

func TestDoctorNamesFailingWork(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		o := &overseen{t: t}
		w := watch(t, bureauClass(&o.mended))
		o.Cluster = w.Cluster
		wantMetrics := func(lines ...string) {
			t.Helper()
			served := w.scrape()
			for _, line := range lines {
				if !strings.Contains(served, "\nringfence_"+line+"\n") {
					t.Errorf("the metrics lack %s", line)
				}
			}
		}
		o.call("a", "Open", nil, nil)
		time.Sleep(time.Second)
		o.Skip(9 * time.Minute)
		o.Settle()
		if all := o.findings("failing-work"); all != nil {
			t.Errorf("before 10 minutes: %q", all)
		}
		time.Sleep(90 * time.Second)
		o.wantFinding("failing-work", `schedule "audit" of Bureau/a (method Break)`, "tries",
			"jammed", "unschedule")
		message := "message " + o.inspect("a").Messages[0].ID +
			" of Bureau/a to Bureau/other (method Break)"
		o.wantFinding("failing-work", message, "tries", "jammed", "drop CLASS/KEY")
		wantMetrics("work_failing 2", `problems{cause="failing-work"} 2`, "alarms_waiting 0")

		o.Move("Bureau", "a")
		o.wantFinding("failing-work", message)
		time.Sleep(time.Until(o.inspect("a").Schedules[0].Next))
		o.wantFinding("failing-work", `schedule "audit"`)

		o.mended.Store(true)
		o.Skip(7 * time.Minute)
		o.Settle()
		if all := o.findings("failing-work"); all != nil {
			t.Errorf("after the repair: %q", all)
		}
		wantMetrics("work_failing 0", "messages_waiting 0")
	})
}

func TestDoctorNamesFlowsAndAutostarts(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		run := flow.Define("Errand", 1, func(f *flow.Flow, _ int) error {
			return f.Do("pay", func(context.Context) error {
				return errors.New("the bank is " +
					"shut")
			})
		})
		daily := actor.Define("Daily", func(context.Context, *actor.State) (*bureau, error) {
			return nil, errors.New("no settings")
		}, actor.Autostart("job"))
		o := &overseen{t: t, Cluster: start(t, 1, 2, run, daily)}
		if err := o.Client().Object("Errand", "1").Call(t.Context(), "Start", 1, nil); err != nil {
			t.Fatal(err)
		}
		time.Sleep(ops.FailingTime)
		o.wantFinding("failing-work", `step "pay" of Errand/1`, "tries", "is shut", "delete")
		o.wantFinding("failing-work", "autostart Daily/job", "no settings", "fix the constructor")
		if err := o.operator().Delete(t.Context(),
			ops.DeleteRequest{Object: "Errand/1"}); err != nil {
			t.Fatal(err)
		}
		if all := o.findings("failing-work"); len(all) != 1 {
			t.Errorf("after the deletion of the run: %q", all)
		}
	})
}

func TestInspectOfMuchWork(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		o := oversee(t, 1)
		for round := range 10 {
			o.call("a", "Flood", round, nil)
		}
		time.Sleep(2 * time.Second)
		i := o.inspect("a")
		if b, _ := json.Marshal(i); len(b) > 8<<10 || i.ScheduleCount != 10_000 ||
			i.MessageCount != 10_000 || i.MessagesFailing != 2 || i.Schedules[0].Name != "9-999" ||
			i.Messages[1].Tries == 0 || i.Messages[2].Behind == "" {
			t.Errorf("%s", b)
		}
		for limit, fits := range map[int]bool{-1: false, 1000: true, 1001: false} {
			i, err := o.operator().InspectWith(t.Context(),
				ops.InspectRequest{Object: "Bureau/a", Limit: limit})
			if (err == nil) != fits || fits && len(i.Messages) != limit {
				t.Errorf("limit %d: %v", limit, err)
			}
		}
	})
}

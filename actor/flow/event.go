package flow

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/retry"
	"github.com/ringfence/ringfence/actor/internal/run/journal"
	"github.com/ringfence/ringfence/actor/internal/traits"
)

// signal stores an event, and reports whether it counts. want is the type that its Wait takes, or
// nil if that is not known.
//
// It refuses with errors that have names. Others would be retried forever if the event came as a
// message, and would hold up the sender's later ones.
func (r *run) signal(ctx context.Context, e Event, want reflect.Type) (bool, error) {
	event, err := encodeEvent(e, r.host.Run().JSONArgument(ctx))
	if err != nil {
		return false, actor.Fail("bad-event", "%v", err)
	}
	if r.head.Over() {
		return false, nil
	}
	if err := r.load(ctx); err != nil {
		return false, err
	}
	// A run that is stuck makes its pass late. That would take the event as in time. Under a hold
	// no limit passes: it may yet be shifted, and the event would then be lost.
	s := r.steps[e.Name]
	if s != nil && (s.Finished() || s.TooLate(now()) && !r.host.Run().IsHeld()) {
		return false, nil
	}
	all, err := r.readEvents(ctx, e.Name)
	if err != nil {
		return false, err
	}
	head, counts := r.head, all.Counts(event, want)
	awaited := head.Step == e.Name
	if all.First != nil { // which has woken the run
		kept, err := r.setAside(ctx, e.Name, all, event)
		return counts && kept, err
	}
	if head.Events++; head.Events > journal.MaxEvents && !awaited {
		return false, actor.Fail("too-many-events", "cannot store the event %q: the run has "+
			"1,000 events, which is the limit", e.Name)
	}
	if err := r.notify(ctx, awaited); err != nil {
		return false, err
	}
	records := map[string]any{journal.EventKey + e.Name: event.Value}
	if event.JSON != "" {
		records[journal.JSONKey+e.Name] = event.JSON
	}
	return counts, r.save(ctx, head, nil, records)
}

// encodeEvent returns what is stored of e. text is the JSON that e was decoded from, or nil.
func encodeEvent(e Event, text []byte) (journal.Event, error) {
	if err := journal.CheckName(e.Name); err != nil {
		return journal.Event{}, err
	}
	var sent struct{ Value json.RawMessage }
	value, err := actor.Marshal(e.Value)
	if err == nil && text != nil {
		err = json.Unmarshal(text, &sent)
	}
	switch {
	case len(value) > journal.MaxEvent:
		err = fmt.Errorf("it has %d bytes, and at most 64 KiB are allowed", len(value))
	case len(sent.Value) > journal.MaxEventJSON:
		err = fmt.Errorf("its JSON has %d bytes, and at most 256 KiB are allowed", len(sent.Value))
	}
	if err != nil {
		err = fmt.Errorf("cannot store the value of the event %q: %w", e.Name, err)
	}
	return journal.Event{Value: value, JSON: string(sent.Value)}, err
}

func (r *run) readEvents(ctx context.Context, name string) (all journal.Events, _ error) {
	var first journal.Event
	storage := r.s.Storage()
	came, err := storage.Get(ctx, journal.EventKey+name, &first.Value)
	if came && err == nil {
		all.First = &first
		_, err = storage.Get(ctx, journal.JSONKey+name, &first.JSON)
	}
	if s := r.steps[name]; err == nil && (came || s != nil && s.Aside != "") {
		_, err = storage.Get(ctx, journal.AsideKey+name, &all.Aside)
	}
	return all, err
}

// setAside keeps e beside the other events of its name, if it is new and there is room.
func (r *run) setAside(ctx context.Context, name string, all journal.Events,
	e journal.Event) (kept bool, _ error) {
	if !all.SetAside(e) {
		return false, nil
	}
	err := r.s.Storage().Put(ctx, journal.AsideKey+name, all.Aside)
	if errors.Is(err, actor.ErrStorageFull) {
		return false, nil
	}
	return err == nil, err
}

// receive reports whether an event fits the Wait s, and leaves its value under the step's key. It
// sets an event aside that does not fit: a caller's mistake must not stop the run.
func (f *Flow) receive(s *journal.Step, want reflect.Type) (bool, error) {
	all, err := f.r.readEvents(f.ctx, s.Name)
	if err != nil {
		return false, err
	}
	first, storage := all.First, f.r.s.Storage()
	value, came, misfit := all.Pick(want)
	if misfit != nil {
		s.Aside = retry.Cut(fmt.Sprintf("an event %q does not fit the type %v, and was set aside: "+
			"%v; send one that fits", s.Name, want, misfit))
		f.r.s.Logger().Warn("an event does not fit its Wait", "effect", "it is set aside",
			"step", s.Name, "error", retry.Cut(misfit.Error()))
	}
	switch {
	case came:
		if first == nil || !bytes.Equal(value, first.Value) {
			err = storage.Put(f.ctx, s.ValueKey(), value)
		}
		if err == nil && first != nil && first.JSON != "" {
			_, err = storage.Delete(f.ctx, journal.JSONKey+s.Name)
		}
	case first != nil:
		if _, err = storage.Delete(f.ctx, s.ValueKey(), journal.JSONKey+s.Name); err != nil {
			return false, err
		}
		head := f.r.head
		head.Events, all.First = head.Events-1, nil
		if _, err = f.r.setAside(f.ctx, s.Name, all, *first); err == nil {
			err = f.r.save(f.ctx, head, nil, nil)
		}
	}
	return came, err
}

// wantedBy returns the type that into points to, or nil.
func wantedBy(into any) reflect.Type {
	if t := reflect.TypeOf(into); t != nil && t.Kind() == reflect.Pointer {
		return t.Elem()
	}
	return nil
}

// probe is a pass that stores nothing, and ends at the first step that is not finished.
type probe struct {
	name string
	want reflect.Type // if that step is the Wait of this name

	met []metStep // since the beginning of the flow's function, or of the last compensation

	replay *traits.Replay // collects lost fields; may be nil
}

// findType returns the type of the Wait of this name if the run has reached it, and otherwise nil.
func (r *run) findType(ctx context.Context, name string, fn func(*Flow) error) reflect.Type {
	if !r.head.Active() || r.passing || r.load(ctx) != nil {
		return nil
	}
	f := r.newPass(ctx)
	f.probe = &probe{name: name}
	f.runCode(fn)
	return f.probe.want
}

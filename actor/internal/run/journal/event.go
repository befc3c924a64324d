package journal

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/codec"
)

// Event is the value of an event that no Wait has taken yet.
type Event struct {
	Value actor.Raw `json:"value"`
	// JSON is the value as it came, if it came in JSON. Only the type of the Wait says what that
	// means: a text may stand for bytes or for a number.
	JSON string `json:"json,omitempty"`
}

func (e Event) equals(o Event) bool { return e.JSON == o.JSON && bytes.Equal(e.Value, o.Value) }

// encodeAs returns the value in msgpack for a Wait that wants a t, or says why it does not fit.
func (e Event) encodeAs(t reflect.Type) (actor.Raw, error) {
	if t == nil || t == reflect.TypeFor[actor.Raw]() {
		return e.Value, nil
	}
	untyped, typed := reflect.New(t), reflect.New(t)
	misfit := actor.Unmarshal(e.Value, untyped.Interface())
	if e.JSON == "" {
		return e.Value, misfit
	}
	if err := decodeJSON(e.JSON, typed.Interface()); err != nil {
		return nil, err
	}
	if misfit == nil && reflect.DeepEqual(untyped.Interface(), typed.Interface()) {
		return e.Value, nil // it lacks the fields that were not sent, so their defaults stay
	}
	return actor.Marshal(typed.Elem().Interface())
}

// EncodeJSON returns the value that text stands for in msgpack, or says why it does not fit a t.
func EncodeJSON(text string, t reflect.Type) (actor.Raw, error) {
	var untyped any
	if err := decodeJSON(text, &untyped); err != nil {
		return nil, err
	}
	value, err := actor.Marshal(untyped)
	if err != nil {
		return nil, err
	}
	value, err = Event{value, text}.encodeAs(t)
	if err == nil && json.Unmarshal([]byte(text), reflect.New(t).Interface()) == nil {
		strict := json.NewDecoder(bytes.NewBufferString(text))
		strict.DisallowUnknownFields() // a misspelt field would leave a zero
		err = strict.Decode(reflect.New(t).Interface())
	}
	return value, err
}

// decodeJSON takes a panic of a type's own decoder for a value that does not fit.
func decodeJSON(text string, into any) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("decoding a %T panicked: %v", into, p)
		}
	}()
	return codec.UnmarshalJSON([]byte(text), into)
}

// Events are the stored events of one name.
type Events struct {
	First *Event // nil if none has come, or it was set aside
	// Aside has those that did not fit, and those that came after First. Nobody knows whether
	// First fits until a pass reaches the Wait, so dropping them could lose the only good one.
	Aside []Event
}

// SetAside adds e to Aside unless that has it, and reports a change. If there is no room, it
// replaces the last, so that a correction always gets in.
func (all *Events) SetAside(e Event) bool {
	if slices.ContainsFunc(all.Aside, e.equals) || all.First != nil && e.equals(*all.First) {
		return false
	}
	all.Aside = append(all.Aside[:min(len(all.Aside), maxAside-1)], e)
	return true
}

// Pick returns the value that a Wait for a t takes, if any. t is nil if all values fit. misfit says
// why First was passed over.
func (all Events) Pick(t reflect.Type) (value actor.Raw, ok bool, misfit error) {
	if all.First != nil {
		if value, misfit = all.First.encodeAs(t); misfit == nil {
			return value, true, nil
		}
	}
	for _, e := range all.Aside {
		if value, err := e.encodeAs(t); err == nil {
			return value, true, misfit
		}
	}
	return nil, false, misfit
}

// Counts reports whether a Wait for a t would take e if that came now.
func (all Events) Counts(e Event, t reflect.Type) bool {
	_, misfit := e.encodeAs(t)
	if misfit != nil || all.First == nil {
		return misfit == nil
	}
	_, taken, _ := all.Pick(t)
	return !taken
}

package codec

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"
)

// encoding/json does not say where a type's own decoder has failed, nor in which element of a list
// or a map. After an error, a search decodes the parts one by one to find the place.

// search is one such search. Each level reads its text again, so a budget bounds the work.
type search struct {
	budget int // bytes to read or allocate
	levels int
}

// explainJSON returns err, the error of decoding b into a t, with its place and in plain words.
func explainJSON(t reflect.Type, b []byte, err error) error {
	if _, ok := err.(*placed); ok || !json.Valid(b) {
		return err
	}
	s := search{budget: 16 << 20, levels: 20}
	found := s.explain(t, bytes.TrimSpace(b), err)
	p, isPlaced := found.(*placed)
	if bad, ok := errors.AsType[*json.UnmarshalTypeError](err); ok && bad.Field != "" {
		switch {
		case !isPlaced:
			return at(bad.Field, found)
		case strings.Contains(p.path, "["):
			return fmt.Errorf("%s: %w (at %s)", bad.Field, p.err, p.path)
		}
	}
	return found
}

func (s *search) try(t reflect.Type, b []byte) error {
	s.budget -= len(b) + int(t.Size()) + 100
	return readJSON(b, reflect.New(t).Interface())
}

func (s *search) explain(t reflect.Type, b []byte, err error) error {
	for i := 0; t.Kind() == reflect.Pointer && i < maxNesting; i++ {
		t = t.Elem()
	}
	if s.levels--; s.levels >= 0 && !implements(t, fromJSON) && !implements(t, fromText) {
		if found := s.parts(t, b); found != nil {
			return found
		}
	}
	if t == timeType {
		return fmt.Errorf("cannot use %.60s as %v: %s", b, t, wantTime)
	}
	if _, ok := errors.AsType[base64.CorruptInputError](err); ok && t.Kind() == reflect.Slice {
		return fmt.Errorf("cannot use %.60s as %v: %s", b, t, wantedJSON(t))
	}
	if bad, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		return fmt.Errorf("cannot use a JSON "+
			"%.60s as %v: %s", bad.Value, bad.Type, wantedJSON(bad.Type))
	}
	return err
}

// parts returns the error of the first element or member that cannot be decoded, or nil.
func (s *search) parts(t reflect.Type, b []byte) error {
	list := b[0] == '[' && (t.Kind() == reflect.Slice || t.Kind() == reflect.Array)
	if !list && (b[0] != '{' || t.Kind() != reflect.Struct && t.Kind() != reflect.Map) {
		return nil
	}
	d := json.NewDecoder(bytes.NewReader(b))
	_, _ = d.Token() // b is valid
	for i := 0; d.More() && s.budget > 0; i++ {
		var name json.Token
		if !list {
			name, _ = d.Token()
		}
		var value json.RawMessage
		if d.Decode(&value) != nil {
			return nil
		}
		if !list {
			if err := s.member(t, fmt.Sprint(name), value); err != nil {
				return err
			}
		} else if err := s.try(t.Elem(), value); err != nil {
			return at(fmt.Sprintf("[%d]", i), s.explain(t.Elem(), value, err))
		}
	}
	return nil
}

// member returns the error of one member of a struct or a map, or nil.
func (s *search) member(t reflect.Type, name string, value []byte) error {
	quoted, _ := json.Marshal(name) // a string always has a JSON form
	err := s.try(t, fmt.Appendf(nil, "{%s:%s}", quoted, value))
	if err == nil {
		return nil
	}
	place, fields := fmt.Sprintf("%.100s", name), map[string]jsonField{}
	if t.Kind() == reflect.Map {
		if err := s.try(t.Elem(), value); err != nil {
			return at(place, s.explain(t.Elem(), value, err))
		}
		return fmt.Errorf("cannot use the name %q as %v", place, t.Key())
	}
	addJSONFields(fields, t, 0)
	if f, ok := fields[strings.ToLower(name)]; ok && f.quoted {
		err = fmt.Errorf("%.60s does not fit: want the value within double quotes, such as \"5\"",
			value)
	} else if ok {
		if inner := s.try(f.typ, value); inner != nil {
			err = s.explain(f.typ, value, inner)
		}
	}
	return at(place, err)
}

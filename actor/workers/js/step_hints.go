package js

import (
	"slices"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

// A child gets hints with an object's step, so that it need not wait for Go: the values of the keys
// that the object has read of late, and whether small writes can fail. The event has the turn
// from then until the step has ended, so they stay true. internal/v8/child/storage.js is the
// other end.

const (
	maxHintedKeys  = 4
	maxHintedBytes = 1 << 10 // of a key with its value
	// hintedSteps is after how many steps the keys are learned anew. Go does not see which the child
	// has used, and each costs a read.
	hintedSteps = 64
)

// hintedKeys are those of an instance. The turn of its object guards them.
type hintedKeys struct {
	keys  []string
	steps int
}

// noteRead notes that a child had to ask for a key.
func (s *step) noteRead(key string, raw []byte) {
	h := &s.in.hinted
	if s.in.iso.version.isOnV8() && len(key)+len(raw) <= maxHintedBytes &&
		len(h.keys) < maxHintedKeys && !slices.Contains(h.keys, key) {
		h.keys = append(h.keys, key)
	}
}

// listHints returns nil unless the step is an object's, on V8.
func (s *step) listHints(c callback) []any {
	o, h := s.in.object, &s.in.hinted
	if o == nil || !s.in.iso.version.isOnV8() || s.in.life.Err() != nil {
		return nil
	}

	hints := []any{o.host.TakesSmallWrites(s.ctx)}
	if c.export != "event" { // most steps that only continue an event read nothing
		return hints
	}
	if h.steps++; h.steps%hintedSteps == 0 {
		h.keys = h.keys[:0]
	}
	for i := 0; i < len(h.keys); i++ {
		found, raw, err := s.read(h.keys[i])
		if err != nil || len(raw) > maxHintedBytes { // the step meets the error if it reads the key
			h.keys = h.keys[:0]
			break
		}
		hints = append(hints, h.keys[i], found)
	}
	return hints
}

// resetIfUnanswered wraps a write. If the child has not waited for it, the code cannot catch its
// error, and would reply as if it had succeeded. So the object is reset.
func resetIfUnanswered(write stepFunc) stepFunc {
	return func(s *step, a engine.Args) (any, error) {
		result, err := write(s, a)
		if err != nil && s.in.iso.vm.IsUnanswered() {
			s.abort = err
		}
		return result, err
	}
}

// rejectIfUnanswered wraps the beginning of an operation. If the child has not waited for it, a
// later step rejects its promise.
func rejectIfUnanswered(begin stepFunc) stepFunc {
	return func(s *step, a engine.Args) (any, error) {
		_, err := begin(s, a)
		if err != nil && s.in.iso.vm.IsUnanswered() {
			s.in.mu.Lock()
			s.in.wake(s.in.loop.Post(&s.sc.Scope, callback{export: "settle", trace: s.findLabel(),
				args: []any{s.in.number, a.Int(0), false, failureOf(err)}}))
		}
		return nil, err
	}
}

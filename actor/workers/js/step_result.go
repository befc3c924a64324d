package js

import (
	"errors"

	"github.com/ringfence/ringfence/actor/internal/family"
	"github.com/ringfence/ringfence/actor/internal/seam"
	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

// This file applies the host's back-pressure to steps. The first calls of a burst are all queued
// for their isolate before any has a result, so the host has admitted them as small.

// errNeedsRoom returns a step from its isolate's queue. It has not run.
var errNeedsRoom = errors.New("the step must wait for room for its result")

// answersCall reports whether a handler is the first code that a call runs, and makes its result.
func answersCall(handler string) bool {
	return handler == "method" || handler == "plain" || handler == "fetch"
}

// runPaced is isolate.run, but the step waits for room if its call turns out to need any. A
// constructor serves all calls, and does not wait.
func (s *step) runPaced(c callback, w *wait) error {
	var room seam.ResultRoom
	if o := s.in.object; o != nil && !o.chain.isConstructing {
		room = seam.FindResultRoom(s.ctx)
	}
	if err := s.in.iso.run(s, c, w, room); err != errNeedsRoom {
		return err
	}

	hasBegun := w == nil || w.room == nil
	if refusal := room.Await(hasBegun); refusal != nil {
		return refusal.WithCause(family.Refusal{})
	}
	return s.in.iso.run(s, c, w, nil)
}

// keepResult counts the value of a wait that has just been settled, or drops it. One step may
// settle the waits of a thousand calls, each with a copy of the same large value.
func (w *wait) keepResult() {
	size := measureTree(w.value)
	if size <= seam.SmallResult {
		return
	}

	// Streams, stubs and sockets would stay open without their receiver.
	a := readAnswer(w.value)
	mayDrop := !needsItsCaller(w.value) && (!w.isFetch || a.rest == nil && a.socket == nil)
	if err := w.room.Keep(size, mayDrop); err != nil {
		w.value, w.err = nil, err
	}
}

// measureTree returns about the encoded size of a value from the engine.
func measureTree(v any) int {
	size := 2
	switch v := v.(type) {
	case engine.Object:
		for _, item := range v {
			size += measureTree(item)
		}
	case []any:
		for _, item := range v {
			size += measureTree(item)
		}
	default:
		size += sizeOf(v)
	}
	return size
}

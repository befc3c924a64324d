package js

import "github.com/ringfence/ringfence/transport"

// Of the calls in flight on one stub, a prefix takes effect. Otherwise "write the parts, then mark
// them complete" could mark incomplete data. So those calls are a transport.Series, which the
// client and the object's node break when a reset or a lost node fails one of them.
//
// A broken series lasts until JavaScript gets its first error. Calls that were made before that
// fail too, since their code could not know. Later ones begin a new series, so the stub stays
// usable.

// stubSeries is the series of a stub. instance.mu guards calls.
type stubSeries struct {
	transport.Series
	stub  int // its number in runtime/namespace.js
	calls int // that have joined and not left
}

// seriesTable has the series of an object's stubs. Most callers have one stub, and need no map.
type seriesTable struct {
	first  *stubSeries
	others map[int]*stubSeries
}

// open returns the series of a stub, and begins one if there is none.
func (t *seriesTable) open(stub int) *stubSeries {
	if t.first != nil && t.first.stub == stub {
		return t.first
	} else if s := t.others[stub]; s != nil {
		return s
	}
	s := &stubSeries{stub: stub}
	switch {
	case t.first == nil:
		t.first = s
	case t.others == nil:
		t.others = map[int]*stubSeries{stub: s}
	default:
		t.others[stub] = s
	}
	return s
}

// remove does nothing if s was removed before.
func (t *seriesTable) remove(s *stubSeries) {
	if t.first == s {
		t.first = nil
	} else if t.others[s.stub] == s {
		delete(t.others, s.stub)
	}
}

// joinSeries adds the call to the series of its stub. The caller must call leaveSeries.
func (c *outCall) joinSeries(stub int) {
	c.in.mu.Lock()
	defer c.in.mu.Unlock()
	c.series = c.ref.series.open(stub)
	c.series.calls++
	c.ref.calls++ // the series must not go with its ref
}

// leaveSeries removes the call from its series. If ends is set, the stub's next call begins
// another.
func (c *outCall) leaveSeries(ends bool) {
	defer c.in.unref(c.id, c.ref)
	c.in.mu.Lock()
	defer c.in.mu.Unlock()
	s := c.series
	if s.calls--; ends || s.calls == 0 {
		c.ref.series.remove(s)
	}
}

// lateError is the error of a call of a broken series.
type lateError struct {
	error
	call *outCall
}

// endInSeries returns what the call's done gets for err.
func (c *outCall) endInSeries(err error) error {
	switch {
	case c.series == nil:
	case err != nil && c.series.Err() != nil:
		return lateError{err, c}
	default:
		c.leaveSeries(false)
	}
	return err
}

// failCall completes the operation of a stub's call with an error.
func (op operation) failCall(err error) {
	late, ok := err.(lateError)
	if !ok {
		op.complete(nil, err)
		return
	}
	op.complete(heldResult(func() (any, error) {
		late.call.leaveSeries(true)
		return nil, late.error
	}), nil)
}

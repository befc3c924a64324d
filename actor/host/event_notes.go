package host

import (
	"context"
	"log/slog"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/transport/subscription"
)

// An event that no tail watches has no trace. This file gives it one at its first line or sign of an
// error, so that the history of errors has its lines, its stack and its status.

// notes is what an event has said about itself.
type notes struct {
	trace              // has the lines of an event that is not watched, or else of its earlier parts
	failed atomic.Bool // it has logged an error, or its status is one
	status atomic.Int32
	member atomic.Pointer[string] // see NoteMember

	uncaught atomic.Pointer[string] // the first such line of a socket's handler
}

// reported stands in run.notes after the event's report.
var reported = new(notes)

// openNotes returns the notes of r, or nil if it is too late for them.
func (r *run) openNotes() *notes {
	if r.notes.Load() == nil {
		r.notes.CompareAndSwap(nil, new(notes))
	}
	if n := r.notes.Load(); n != reported {
		return n
	}
	return nil
}

// closeNotes returns the notes of r, or nil if it has none.
func (r *run) closeNotes() *notes {
	if n := r.notes.Swap(reported); n != reported {
		return n
	}
	return nil
}

func (r *run) isRecorded() bool { return r.trace != nil && r.trace.head != nil }

// hasFailed may be called on nil.
func (n *notes) hasFailed() bool { return n != nil && n.failed.Load() }

// addTo completes a record whose outcome is set. n may be nil.
func (n *notes) addTo(rec *tail.Record, isRecorded bool) {
	if n == nil {
		return
	}
	if line := n.uncaught.Load(); line != nil && rec.Outcome == tail.OK {
		rec.SetUncaught(*line)
	}
	n.moveLines(rec, isRecorded)
	rec.SetStatus(int(n.status.Load()))
	if member := n.member.Load(); member != nil {
		rec.Method += "()" + *member
	}
}

// moveLines gives the lines to a record whose outcome is set.
func (n *notes) moveLines(rec *tail.Record, isRecorded bool) {
	if !isRecorded {
		rec.Logs = n.takeLines()
	} else if rec.Error != nil {
		rec.Earlier = n.takeLines()
	}
}

// NoteMember says that the event of ctx uses a part of an earlier result of its method.
func (b *instance) NoteMember(ctx context.Context, path string) {
	if r, _ := ctx.Value(runKey{}).(*run); r != nil && r.isRecorded() {
		if n := r.openNotes(); n != nil {
			n.member.Store(&path)
		}
	}
}

// NoteStatus gives the event of ctx the status of its HTTP response.
func (b *instance) NoteStatus(ctx context.Context, status int) {
	r, _ := ctx.Value(runKey{}).(*run)
	failed := status >= http.StatusInternalServerError
	if r == nil || !failed && !r.isRecorded() {
		return
	}
	if n := r.openNotes(); n != nil {
		n.status.Store(int32(status))
		if failed {
			n.failed.Store(true)
		}
	}
}

// notePanic adds the stack of a panic to the record of r.
func (r *run) notePanic(stack []byte) {
	line := tail.Log{At: time.Now().UTC(), Level: "error",
		Msg: "panic\n" + tail.PanicFrames(string(stack))}
	if r.isRecorded() {
		r.trace.add(line)
	} else if n := r.openNotes(); n != nil {
		n.add(line)
	}
}

// recordError adds a line of level error to the record of r. If r is nil or has ended, the line
// gets a record of its own.
func (t *traceHandler) recordError(ctx context.Context, r *run, line *slog.Record) {
	var n *notes
	if r != nil {
		n = r.openNotes()
	}
	switch {
	case n == nil:
		t.b.s.h.tail.Add(t.recordApart(ctx, line), false)
	case r.isRecorded():
		n.failed.Store(true)
		t.recordLine(ctx, r, line)
	default:
		n.failed.Store(true)
		n.add(t.convertLine(ctx, line))
	}
}

// recordUncaught makes the record of a failure that no caller gets: see tail.WithUncaught. r is
// the event in progress, or nil. Its lines so far may explain the failure.
func (t *traceHandler) recordUncaught(ctx context.Context, r *run, line *slog.Record) {
	// A socket's handler may fail its event too, which would then be a second error.
	if r != nil && r.isSocketHandler() && t.findContext(ctx).ID() == r.findContext().ID() {
		if n := r.openNotes(); n != nil {
			n.uncaught.CompareAndSwap(nil, new(line.Message))
			t.recordError(ctx, r, line)
			return
		}
	}

	rec := t.recordApart(ctx, line)
	rec.SetUncaught(line.Message)

	switch lines := r.findLines(); {
	case lines == nil:
	case r.isTask(): // or a second record would show the failed callback as a success
		rec.Logs = append(lines.takeLines(), rec.Logs...)
	default:
		rec.Earlier = lines.copyLines()
	}
	t.b.s.h.tail.Add(rec, true)
}

// findLines returns what gathers the lines of r, or nil if r is nil or has ended.
func (r *run) findLines() *trace {
	if r == nil {
		return nil
	}
	switch n := r.openNotes(); {
	case n == nil:
		return nil
	case r.isRecorded():
		return r.trace
	default:
		return &n.trace
	}
}

func (r *run) isTask() bool {
	_, ok := r.kind.(task)
	return ok
}

func (r *run) isSocketHandler() bool {
	_, ok := r.kind.(*socketEvent)
	return ok && r.call.Method != subscription.MethodOpen
}

package rewind

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host"
	"github.com/ringfence/ringfence/actor/host/stored"
	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/actor/host/work"
	"github.com/ringfence/ringfence/node/internal/rewind/plan"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/store/shard"
	"github.com/ringfence/ringfence/transport"
)

const (
	settleTime = 30 * time.Second // for running events, before the object is reset
	undoTime   = 30 * time.Second // for a moment, before the object is opened again
	watchPause = 250 * time.Millisecond

	firstPause = time.Second // between the attempts to finish a half-written object
	lastPause  = 30 * time.Second
)

// job is one rewind on this node, under one token.
type job struct {
	s      *Service
	id     actor.ID // the object to change
	w      *host.Rewinding
	rec    shard.Rewind
	caller string
	began  time.Time
	done   chan struct{}

	hasFailed bool // see abandon

	// Under the service's lock.
	report transport.RewindResponse
	ended  time.Time
}

func (j *job) status() transport.RewindResponse {
	j.s.mu.Lock()
	defer j.s.mu.Unlock()
	return j.report
}

func (j *job) update(change func(*transport.RewindResponse)) {
	j.s.mu.Lock()
	defer j.s.mu.Unlock()
	change(&j.report)
}

// progress notes a step. A job stays stuck until it writes again, so that its error stays in sight.
func (j *job) progress(state transport.RewindState, done, total int64) {
	j.update(func(r *transport.RewindResponse) {
		if r.State != transport.RewindStuck || state == transport.RewindWriting {
			r.State = state
			r.Done = done
			r.Total = total
			r.Error = ""
		}
	})
}

func (j *job) run() {
	ctx, cancel := context.WithCancelCause(j.s.ctx)
	var watching sync.WaitGroup
	watching.Go(func() { cancel(j.watch(ctx)) })
	result, known := j.work(ctx)
	cancel(nil)
	watching.Wait()
	if known {
		j.w.Cancel() // a failure is final: a late request must not begin anew
		j.announce(result)
	}
	j.s.mu.Lock()
	if known {
		result.Notes = slices.Concat(j.report.Notes, result.Notes)
		j.report, j.ended = result, time.Now()
	} else {
		delete(j.s.jobs, keyOf(j.id, j.w, j.rec))
	}
	j.s.mu.Unlock()
	close(j.done)
}

var errMoved = errors.New("the object has moved to another node")

// watch returns when the job need not go on: its token or its ticket has ended, or another command
// has taken the object.
func (j *job) watch(ctx context.Context) error {
	for ctx.Err() == nil {
		valid := j.valid() // before the record: the ticket ends when it closes the object
		if j.w.Lost() {
			return errMoved
		} else if _, mine := j.w.Record(); !mine && !valid {
			return host.ErrVoid
		}
		sleep.For(ctx, watchPause)
	}
	return nil
}

// own reports whether this cluster has begun the rewind. If it was restored from the one that has,
// the ticket means nothing here, or is that of another change.
func (j *job) own() bool { return j.rec.Cluster == j.s.cfg.Cluster() }

// valid reports whether the job's ticket may still close the object.
func (j *job) valid() bool {
	outcome, err := j.w.Judge(0)
	return j.own() && err == nil && outcome == ""
}

// work tries until the rewind has ended. known is false if the ticket or the shard must tell how.
func (j *job) work(ctx context.Context) (result transport.RewindResponse, known bool) {
	for wait := firstPause; ; wait = min(2*wait, lastPause) {
		result, err := j.attempt(ctx)
		if err == nil {
			return result, true
		}
		_, moved := errors.AsType[*shard.MovedError](err)
		if moved || j.w.Lost() || ctx.Err() != nil {
			return result, false
		}
		result = transport.RewindResponse{State: transport.RewindFailed,
			Error: fmt.Sprintf("%.2000s", err)}
		switch rec, mine := j.w.Record(); {
		case !mine:
			return result, j.valid()
		case rec.Undo == "" && j.abandon(ctx, result, err):
			return result, true
		case j.status().Error != result.Error:
			j.s.cfg.Logger.Error("cannot finish a rewind", "effect", "the object stays closed",
				"object", j.id, "moment", j.rec.Moment, "error", err)
		}
		j.update(func(r *transport.RewindResponse) {
			r.State, r.Error = transport.RewindStuck, result.Error
		})
		sleep.For(ctx, wait)
	}
}

// attempt takes the steps that the package comment lists.
func (j *job) attempt(ctx context.Context) (result transport.RewindResponse, err error) {
	select {
	case j.s.slot <- struct{}{}:
		defer func() { <-j.s.slot }()
	case <-ctx.Done():
		return result, context.Cause(ctx)
	}
	if err := j.checkTarget(); err != nil { // here too, so that a mistake closes no busy object
		return result, err
	}
	file, from, err := j.read(ctx)
	if err != nil {
		return result, err
	}
	defer file.close()
	last := from.last
	// A class that the code no longer has may still get its data back. With neither, the name is
	// probably mistyped, and success would tell the operator that the real object is back.
	if _, closed := j.w.Record(); !closed && file.size == 0 && last == (plan.Last{}) &&
		!j.s.cfg.Host.HasClass(j.id.Class) {
		return result, fmt.Errorf("its owner has no class %q, and the object had no data then",
			j.id.Class)
	}
	j.progress(transport.RewindClosing, 0, 0)
	undo, err := j.close(ctx)
	if err != nil {
		return result, err
	}
	if err := j.w.Clear(undo); err != nil {
		return result, err
	}
	rec, _ := j.w.Record()
	result = transport.RewindResponse{State: transport.RewindDone, Undo: j.s.undoOf(rec)}
	j.update(func(r *transport.RewindResponse) { r.Undo = result.Undo })
	if err := j.write(ctx, file, from.batches); err != nil {
		return result, err
	}
	ws, err := planOpening(j.w, &last, j.rec.From != "", &result)
	if err != nil {
		return result, err
	}
	return result, j.w.Finish(last.Alarm, last.Version, ws, j.encode(result))
}

// planOpening returns the work that an object gets back when it opens, after all its batches. It
// sets Empty and Notes in result.
func planOpening(w *host.Rewinding, last *plan.Last, isCopy bool,
	result *transport.RewindResponse) ([]shard.Write, error) {
	id := w.Object()
	empty, err := stored.IsEmpty(w.Stored(), id)
	if err != nil {
		return nil, err
	}
	ws, passed, err := work.Object{ID: id}.Reinstate(last.Work, time.Now().UnixMilli())
	if err != nil {
		return nil, err
	}
	posts, err := stored.UsesMessages(w.Stored(), id)
	if err != nil {
		return nil, err
	}

	result.Empty = empty && last.Alarm == nil && last.Work == work.Roots{}
	result.Notes = last.Notes(passed, posts, isCopy, w.IsRun())
	result.Notes = append(result.Notes, last.NoteOverdue(ws, time.Now().UnixMilli())...)
	if isCopy {
		result.Notes = append(result.Notes, plan.NoteHold(id))
	}
	return ws, nil
}

// checkTarget refuses an object with an unknown record, and a copy into one that has data.
func (j *job) checkTarget() error {
	if rec, mine := j.w.Record(); j.rec.From == "" || mine && rec.Undo != "" {
		return shard.CheckRecords(j.w.Stored(), j.id.Class, j.id.Key)
	}
	empty, err := stored.IsEmpty(j.w.Stored(), j.id)
	if err == nil && !empty {
		err = plan.ErrNotEmpty
	}
	return err
}

// close closes the object, unless the rewind has done so, and returns the undo.
func (j *job) close(ctx context.Context) (string, error) {
	if _, mine := j.w.Record(); !mine {
		if err := j.w.Close(func(old *shard.Rewind) (shard.Rewind, error) {
			return plan.Close(j.rec, old)
		}); err != nil {
			return "", err
		}
	}
	if err := j.w.Settle(ctx, settleTime); err != nil {
		return "", err
	}
	if rec, _ := j.w.Record(); rec.Undo != "" {
		return rec.Undo, nil
	}
	if err := j.checkTarget(); err != nil {
		return "", err
	}
	// The moment must begin after Settle. An earlier one would lack what the object's last events
	// have acknowledged, and that would be lost forever.
	return j.s.takeMoment(ctx)
}

func (s *Service) takeMoment(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, undoTime)
	defer cancel()
	name, err := s.cfg.Backup.Now(ctx)
	if err != nil {
		err = fmt.Errorf("the backup has no restore point for the undo (%v); run doctor", err)
	}
	return name, err
}

// undoOf returns the undo of a record, as this cluster must name it.
func (s *Service) undoOf(rec shard.Rewind) string {
	return plan.UndoIn(shard.Rewind{Cluster: s.cfg.Cluster()}, rec)
}

// write stores the batches in the object.
func (j *job) write(ctx context.Context, file *spool, batches []batch) error {
	var done, total int64
	for _, b := range batches {
		total += int64(b.Size)
	}
	j.progress(transport.RewindWriting, 0, total)

	pace := newPacer(j.s.cfg.Backup)
	for _, b := range batches {
		if err := context.Cause(ctx); err != nil {
			return err
		}
		pace.waitBytes(ctx, b.Size)
		j.progress(transport.RewindWriting, done, total)
		ws, err := file.read(b)
		if err == nil {
			err = j.w.Write(ws)
		}
		if err != nil {
			return err
		}
		done += int64(b.Size)
	}
	return nil
}

// encode returns a result for the receipt of the job's ticket, or nil if there is no receipt.
func (j *job) encode(result transport.RewindResponse) []byte {
	if !j.own() {
		return nil
	}
	b, _ := json.Marshal(result) // it has no value that could fail
	return b
}

// announce tells the log and tails how the rewind has ended. The undo must not be lost with a
// command that was interrupted.
func (j *job) announce(result transport.RewindResponse) {
	rec := &tail.Record{At: j.began.UTC(), Class: j.id.Class, Key: j.id.Key, Kind: "rewind",
		Method: "Rewind", Outcome: tail.OK, Run: time.Since(j.began).Microseconds(),
		Token: uint64(j.w.Token()), Caller: j.caller, Chain: []string{}, Logs: []tail.Log{}}
	if result.State == transport.RewindDone {
		const text = "an object was rewound"
		j.s.cfg.Logger.Warn(text, "object", j.id, "moment", j.rec.Moment, "undo", result.Undo,
			"caller", j.caller)
		rec.Logs = append(rec.Logs, tail.Log{At: time.Now().UTC(), Level: "INFO", Msg: text,
			Attrs: map[string]any{"moment": j.rec.Moment, "undo": result.Undo}})
	} else {
		j.s.cfg.Logger.Warn("a rewind has failed", "effect", "the object is unchanged",
			"object", j.id, "moment", j.rec.Moment, "error", result.Error)
		rec.Outcome, rec.Error = tail.Refused, &result.Error
	}
	j.s.cfg.Host.Tail().Add(rec, true)
}

package host

import (
	"errors"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/internal/admission"
	"github.com/ringfence/ringfence/actor/host/quarantine"
)

// findings are what the host has found out for admission.Decide.
//
// Facts cost reads, and many events never come to the class's code or to its constructor. So the
// host asks at up to three points, each time with the facts that begin to matter there.
type findings struct {
	admission.Facts
	err     error              // why the facts are unknown
	crash   *quarantine.Record // with Suspect
	version int                // of the stored state
}

// readAtStart finds what concerns every event.
func (f *findings) readAtStart(r *run) {
	s, b := r.s, instanceOf(r.a)
	if f.Facts = admission.Late.If(r.expired()) | admission.Moved.If(s.over.Load()); f.Facts != 0 {
		return
	}
	if f.err = r.awaitLease(); f.err == nil {
		f.err = r.awaitTree()
	}
	if f.err != nil || s.closed.empty() && s.work.using.empty() && s.unfinished.empty() {
		return
	}
	err := s.loadClosed()
	if err == nil {
		err = s.loadWork()
	}
	if err == nil {
		err = r.foldFirst()
	}
	_, isTask := r.kind.(task)
	_, byOperator := r.kind.(*chore)
	closed, expired := b.isClosed(), false
	if !closed && s.work.using.known()[r.Object.Class] && err == nil {
		expired, err = r.work().Expired(nowMilli())
		expired = expired && !s.h.opts.doubtsClock()
	}
	f.err = b.workFailed(err)
	f.Facts = admission.Closed.If(closed) | admission.Expired.If(expired) |
		admission.Operator.If(byOperator) | admission.Task.If(isTask) |
		admission.Inner.If(r.Inner) | admission.Active.If(b.stage.Load() != isNew)
}

// admitCode decides whether code of the class may run, which includes decoding an argument.
// repeated says that the event may have run on an owner that died.
func (r *run) admitCode(repeated bool) ending {
	s, f := r.s, findings{Facts: admission.Repeated.If(repeated)}
	if !s.probation.none.Load() {
		f.err = instanceOf(r.a).workFailed(s.loadCrashes())
		s.reviewVersion(r.root())
		s.mu.Lock()
		if x := s.probation.records[r.root()]; x != nil {
			f.crash = new(x.Record)
			f.Facts |= admission.Suspect.If(!x.RunsAlone(nowMilli())) |
				admission.Quarantined.If(x.Quarantined(nowMilli()))
		}
		s.mu.Unlock()
	}
	if end := r.admit(&f); end != notEnded {
		return end
	}
	return r.joinInquiry()
}

// readForConstructor finds what concerns a new instance.
func (f *findings) readForConstructor(r *run) {
	// The call may have waited long. If it is refused now, it has not run, and is sent again.
	if f.Facts = admission.Moved.If(r.s.over.Load()); f.Facts != 0 {
		return
	}
	if f.err = r.fetch(); f.err != nil {
		return
	}
	if f.err = r.takeRestoreFailure(); f.err != nil {
		return
	}
	unfinished, err := r.s.unfinished.load(r.s.lease)
	if err == nil {
		f.version, err = r.readVersion()
	}
	_, importing := unfinished[r.Object]
	f.err = instanceOf(r.a).workFailed(err)
	f.Facts = admission.Importing.If(importing) |
		admission.NewerState.If(f.version > r.class.StateVersion())
}

// admit carries out the verdict on r. It returns notEnded if r may go on.
func (r *run) admit(f *findings) ending {
	if f.err != nil {
		return r.fail(skipped, notRun(f.err))
	}
	var err error
	switch admission.Decide(f.Facts) {
	case admission.RunOnProbation:
		err = r.s.beginProbation(r)
	case admission.EraseFirst:
		err = r.eraseExpired()
	case admission.Restart:
		return retired
	case admission.Drop:
		return skipped
	case admission.RefuseLate:
		err = lateError(r.Object)
	case admission.RefuseMoved:
		err = r.s.h.elsewhere(r.Object, moving)
	case admission.RefuseClosed:
		if due, ok := r.kind.(dueKind); ok {
			due.await(closedPause)
		}
		if err = r.s.refuseClosed(r.Object); errors.Is(err, errRestoring) {
			r.noteRefusal() // its caller sends it again
		}
	case admission.RefuseQuarantined:
		// As a failure, the schedule of a workflow would wait for its retry after a deployment.
		_, isAlarm := r.kind.(*alarmEvent)
		if due, ok := r.kind.(dueKind); ok && (isAlarm || r.s.h.codeOf(r.Object).Deployed) {
			due.await(f.crash.Until - nowMilli())
		}
		err = refused(actor.CodeQuarantined, r.Object, "%s",
			r.s.h.quarantineText(r.root(), f.crash))
	case admission.RefuseImporting:
		err = overloaded(r.Object, "an import has stored only a part of the object; "+
			"if the import has ended, repeat it or delete the object")
	case admission.RefuseNewerState:
		err = r.tooOld(f.version)
	}
	if err != nil {
		return r.fail(skipped, notRun(err))
	}
	return notEnded
}

package host

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/quarantine"
	"github.com/ringfence/ringfence/actor/host/tenure"
	"github.com/ringfence/ringfence/store/shard"
)

// probation tracks a shard's objects whose code may crash the process: see package quarantine.
type probation struct {
	orphan int64       // when the shard came from an owner that died; 0: it was handed over
	none   atomic.Bool // the records are loaded, and there are none

	load    sync.Mutex                // held while records are read; taken before the shard's lock
	records map[actor.ID]*crashRecord // under the shard's lock; nil until they are loaded
}

type crashRecord struct {
	quarantine.Record
	running map[*run]bool // the events that run on probation, and whether they are outside
	// kept counts the bundles that keep the record open between their messages. Otherwise each
	// message would wait for a commit.
	kept    int
	applied bool // the log is known to say that an event runs, and not outside
}

// join puts r on probation without a wait, if a bundle keeps the record open.
func (x *crashRecord) join(r *run) bool {
	var buf acts
	s := r.s
	s.mu.Lock()
	out := buf[:0]
	joins := x.kept > 0 && x.applied && x.Deaths == 0
	if joins {
		x.running[r], r.onProbation = false, true
		out, _ = s.noteOutside(out, r.root(), nil) // for the name of the method
	}
	s.applyLocked(out)
	s.do(out)
	return joins
}

// beginProbation waits for r's turn, writes to the log that r runs, and waits until it is applied.
func (s *ownedShard) beginProbation(r *run) error {
	r.waits()
	s.mu.Lock()
	known := s.probation.records[r.root()]
	alone := known != nil && known.RunsAlone(nowMilli())
	s.mu.Unlock()
	if r.slot = s.h.limiter.acquire(r, alone); r.slot == nil {
		return lateError(r.root())
	}
	if known != nil && known.join(r) {
		return nil
	}
	submit := func(waiter any) ([]tenure.Action, error) {
		x := s.probation.records[r.root()]
		if x == nil {
			x = new(crashRecord)
			s.probation.records[r.root()] = x
			s.probation.none.Store(false)
		}
		rec := x.Begin(s.lease.Token(), r.calledName())
		rec.Crowded = r.slot.crowded
		rec.Version = s.h.codeOf(r.root()).Version
		rec.Process = (quarantine.Process{})
		if s.h.opts.Processes != nil {
			rec.Process = s.h.opts.Processes.Self()
		}
		out, err := s.note(nil, waiter, crashWrite(r.root(), &rec))
		if err == nil {
			x.Record = rec
			if x.running == nil {
				x.running = map[*run]bool{}
			}
			x.running[r] = false
			r.onProbation = true
		}
		return out, err
	}
	if err := s.submitDurably(r.root(), r.Done(), r.remaining(), submit); err != nil {
		refusal := notRun(err)
		refusal.Reset = false
		return refusal
	}
	s.mu.Lock()
	s.probation.records[r.root()].applied = true
	s.mu.Unlock()
	return nil
}

// endProbation writes to the log that r has ended without a crash. Call it with the lock held,
// after the batch with r's own writes. If there is no room for another batch, the record stays, and
// the object's next event removes it.
func (s *ownedShard) endProbation(out []tenure.Action, r *run) []tenure.Action {
	if r.slot != nil {
		r.slot.release()
	}
	if !r.onProbation {
		return out
	}
	x := s.probation.records[r.root()]
	delete(x.running, r)
	return x.noteEnd(out, s, r.root())
}

// noteEnd updates the record after an event or a bundle has ended. Call it with the lock held.
func (x *crashRecord) noteEnd(out []tenure.Action, s *ownedShard, id actor.ID) []tenure.Action {
	if len(x.running) > 0 || s.t.IsLost() {
		out, _ = s.noteOutside(out, id, nil)
		return out
	}
	if x.kept > 0 {
		return out
	}
	x.applied = false
	rec, keep := x.End(nowMilli())
	w := crashWrite(id, &rec)
	if !keep {
		w = crashWrite(id, nil)
	}
	out, err := s.note(out, nil, w)
	if err != nil {
		return out
	}
	x.Record = rec
	if !keep {
		delete(s.probation.records, id)
		s.probation.none.Store(len(s.probation.records) == 0)
	}
	return out
}

// movesOnProbation writes to the log that r goes outside or comes back, and waits until that is
// applied. If r went on at once, the next owner could blame it for a death that it only waited
// through, or excuse one that it has caused.
func (r *run) movesOnProbation(outside bool) {
	var buf acts
	s, wait := r.s, make(chan tenure.Why, 1)
	s.mu.Lock()
	out, noted := buf[:0], false
	if x := s.probation.records[r.root()]; x != nil {
		if _, runs := x.running[r]; runs {
			x.running[r] = outside
			out, noted = s.noteOutside(out, r.root(), wait)
		}
	}
	s.applyLocked(out)
	s.do(out)
	if noted {
		<-wait
	}
	r.slot.release() // it is not to blame while it is outside, so it need not run alone
}

// noteOutside updates Record.Outside, if it has changed and the log has room. Call it with the lock
// held.
func (s *ownedShard) noteOutside(out []tenure.Action, id actor.ID,
	waiter any) (_ []tenure.Action, noted bool) {
	x := s.probation.records[id]
	rec := x.Record
	rec.Outside = true
	for r, outside := range x.running {
		rec.Outside = rec.Outside && outside
		if len(x.running) == 1 {
			rec.Method = r.calledName() // not that of a later event which has ended
		}
	}
	if rec == x.Record || s.t.IsLost() {
		return out, false
	}
	out, err := s.note(out, waiter, crashWrite(id, &rec))
	if err == nil {
		x.Record, x.applied = rec, x.applied && !rec.Outside
	}
	return out, err == nil
}

// crashWrite returns the write that stores an object's record, or deletes it if rec is nil.
func crashWrite(id actor.ID, rec *quarantine.Record) shard.Write {
	w := shard.Write{Key: shard.CrashKey(id.Class, id.Key), Delete: rec == nil}
	if rec != nil {
		w.Value = rec.Encode()
	}
	return w
}

// loadCrashes reads the shard's records once under each token. It also notes which objects may
// have killed the previous owner.
func (s *ownedShard) loadCrashes() error {
	s.probation.load.Lock()
	defer s.probation.load.Unlock()
	s.mu.Lock()
	loaded := s.probation.records != nil
	s.mu.Unlock()
	if loaded {
		return nil
	}
	records, writes := map[actor.ID]*crashRecord{}, []shard.Write(nil)
	var remarks []remark
	var accused []actor.ID
	doubted := map[actor.ID]bool{}
	start, end := shard.CrashRange()
	err := s.lease.Scan(start, end, false, func(key, value []byte) bool {
		class, k, ok := shard.ParseCrashKey(key)
		rec, readable := quarantine.Decode(value)
		if !ok || !readable {
			s.h.log.Error("cannot read a crash record; it is ignored", "shard", s.lease.Shard(),
				"key", key, "record", value)
			return true
		}
		if isRemark(class) {
			remarks = append(remarks, remark{class, k, rec.Method})
			return true
		}
		id := actor.ID{Class: class, Key: k}
		orphaned := s.probation.orphan != 0
		if orphaned && rec.Token != 0 && s.h.endedWithAll(rec.Process) {
			orphaned = false
			doubted[id] = true
		}
		found, died := rec.Found(orphaned, program(), nowMilli())
		if died {
			accused = append(accused, id)
		}
		if found != rec {
			writes = append(writes, crashWrite(id, &found))
		}
		records[id] = &crashRecord{Record: found}
		return true
	})
	if err != nil {
		return err
	}
	convicted, more := s.convict(records, remarks, doubted)
	writes = append(writes, more...)
	s.reportQuarantines(records, append(accused, convicted...))

	var buf acts
	s.mu.Lock()
	s.synced.load(remarks)
	s.probation.records = records
	s.probation.none.Store(len(records) == 0)
	if s.h.opts.Processes != nil {
		for p := range s.presumedDead() {
			go s.awaitLife(p)
		}
	}
	for id, x := range records {
		if x.Quarantined(nowMilli()) && s.h.codeOf(id).Deployed {
			go s.awaitVersion(id)
		}
	}
	out := buf[:0]
	if len(writes) > 0 { // if there is no room for them, the next owner finds the same deaths
		out, _ = s.note(out, nil, writes...)
	}
	s.applyLocked(out)
	s.do(out)
	return nil
}

// convict quarantines the objects that the shard's inquiry blames for the previous owner's death,
// and returns them with the writes for that. doubted is for inquiry.doubted.
func (s *ownedShard) convict(records map[actor.ID]*crashRecord, remarks []remark,
	doubted map[actor.ID]bool) (convicted []actor.ID, writes []shard.Write) {
	culprits, dead := s.loadInquiry(remarks, doubted)
	for id, method := range culprits {
		if records[id] == nil {
			records[id] = new(crashRecord)
		}
		x := records[id]
		if !x.Quarantined(nowMilli()) { // otherwise its probation has counted this death
			x.Record = x.Convict(method, dead, program(), nowMilli())
			convicted = append(convicted, id)
			writes = append(writes, crashWrite(id, &x.Record))
		}
		writes = append(writes, s.keepStrikes(id, x.Until)...)
	}
	return convicted, writes
}

func (h *Host) quarantineText(id actor.ID, rec *quarantine.Record) string {
	return "the object is quarantined until " +
		"" + time.UnixMilli(rec.Until).UTC().Format(time.RFC3339) +
		": nodes stopped answering while they ran " + id.Class + "." + rec.Method +
		", which may have crashed them; if their logs show that, " + h.codeOf(id).remedy()
}

// Quarantined is an object in quarantine. It does not run, because it may crash nodes.
type Quarantined struct {
	Object actor.ID
	Method string // the method that ran
	Until  time.Time
}

// Quarantined lists the objects in quarantine of this node's shards, in no order.
func (h *Host) Quarantined() (out []Quarantined) {
	now := nowMilli()
	h.each(func(s *ownedShard) {
		if s.probation.none.Load() {
			return
		}
		if err := s.loadCrashes(); err != nil {
			if !leaseEnded(err) {
				h.log.Error("cannot read the crash records of a shard",
					"shard", s.lease.Shard(), "error", err)
			}
			return
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		for id, x := range s.probation.records {
			if x.WithVersion(h.codeOf(id).Version).Quarantined(now) {
				out = append(out, Quarantined{id, x.Method, time.UnixMilli(x.Until)})
			}
		}
	})
	return out
}

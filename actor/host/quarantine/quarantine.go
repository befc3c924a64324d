package quarantine

import (
	"encoding/binary"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
)

// Record is what a shard stores about an object that is on probation or in quarantine.
type Record struct {
	Token   shard.Token // owner that runs an event of the object on probation; 0: no event does
	Deaths  uint8       // owners that died during such an event; long quiet times reset it
	Until   int64       // end of the quarantine
	Program uint64      // the build for which Until holds; 0: unknown
	Method  string      // the last method that ran on probation
	Version string      // of the Worker whose code ran; empty: none, or not known yet

	// Process runs the event. After Found it is the owner that counts as dead, or zero.
	Process Process
	Outside bool  // all events that run on probation wait outside
	Excused uint8 // deaths in a row that did not count, because the events were outside

	Crowded bool  // the event began among others on probation: see IsCrowd
	Spared  int64 // when a death did not count for that reason; 0: none has been spared
}

// sparedTime is how long an object that was spared runs its repeated events alone. A death in that
// time counts. Otherwise an object could end one node after another, always among others.
const sparedTime = 10 * 60_000

// RunsAlone reports whether the object's events on probation must run without any other.
func (r Record) RunsAlone(now int64) bool {
	return r.Deaths == 0 && r.Spared != 0 && max(now-r.Spared, r.Spared-now) < sparedTime
}

// Process is one run of a node. It is zero if it is not known.
type Process struct {
	Node ring.NodeID
	Boot ring.BootID
}

// excusedMost is how many deaths in a row do not count if the events were outside. An event that
// waits for a slow service is there at any crash, whatever its cause. But the function that it
// waits for may be the cause, so later deaths count.
const excusedMost = 2

const (
	// firstTime lets the two dead nodes start again and catch up before a third one can die.
	firstTime = 30_000 // ms
	maxDouble = 8      // the duration doubles at most this often, to 2 h 8 min
)

// duration returns how long a quarantine lasts after a number of deaths.
func duration(deaths uint8) int64 { return firstTime << min(max(int(deaths), 1)-1, maxDouble) }

// Begin returns the record to store before the owner with the token runs method on probation.
func (r Record) Begin(t shard.Token, method string) Record {
	r.Token, r.Method, r.Outside = t, method, false
	return r
}

// Found returns the record that a new owner continues with. program is the build that it runs.
// orphaned says that the previous owner went silent, but not together with all other nodes. It
// counts as dead until [Record.Lives]. died reports whether this owner is the first to find out
// about a death.
func (r Record) Found(orphaned bool, program uint64, now int64) (_ Record, died bool) {
	died = r.Token != 0 && orphaned
	if died && r.Outside && r.Excused < excusedMost {
		died = false
		r.Excused++
	}
	if died && r.Crowded && r.Deaths == 0 && !r.RunsAlone(now) {
		died, r.Spared = false, now
	}
	if r.Token != 0 && !died {
		r.Process = Process{}
	}
	r.Token, r.Outside, r.Crowded = 0, false, false
	if died {
		r.Deaths += min(1, 255-r.Deaths)
		r.Until, r.Program = now+duration(r.Deaths), program
	}
	if r.Program != program {
		r.Until = 0 // another build may have corrected the class; its first event is on probation
	}
	r.Until = min(r.Until, now+duration(r.Deaths)) // the clock of an earlier owner was ahead
	return r, died
}

// Convict returns the record after method has run at several deaths without being on probation.
// dead is the last owner. All deaths but the first count, as they would have on probation.
func (r Record) Convict(method string, dead Process, program uint64, now int64) Record {
	r.Deaths = max(r.Deaths+min(1, 255-r.Deaths), 3)
	r.Method, r.Process = method, dead
	r.Version = "" // that of an earlier probation would end this quarantine at once
	r.Until, r.Program = now+duration(r.Deaths), program
	return r
}

// WithVersion returns the record of an object in quarantine that would now run a version of its
// Worker. Another version ends the quarantine, as another build does.
//
// A node that has just started knows no version. That is no change, or each crash would free its
// cause. If such a node has written the record, the first version that becomes known is blamed.
func (r Record) WithVersion(v string) Record {
	if v == "" {
		return r
	}

	if r.Version != "" && r.Version != v {
		r.Until = 0
	}
	r.Version = v
	return r
}

// End returns the record after an event on probation has ended without a crash. keep is false if
// the record can be deleted. After a quarantine the object stays on probation for as long again.
// Otherwise, if only some of its events crash the node, each death would begin again with the
// shortest quarantine.
func (r Record) End(now int64) (_ Record, keep bool) {
	r.Token = 0
	r.Process = Process{}
	r.Outside = false
	r.Excused = 0
	r.Crowded = false
	return r, r.RunsAlone(now) || r.Deaths > 0 && now < r.Until+duration(r.Deaths)
}

// Lives returns the record after its Process has answered. That owner was only cut off or paused,
// which proves nothing against the object.
func (r Record) Lives(now int64) Record {
	r.Deaths -= min(1, r.Deaths)
	r.Until, r.Process, r.Excused = now, Process{}, 0
	return r
}

// Quarantined reports whether no event of the object may run.
func (r Record) Quarantined(now int64) bool { return now < r.Until }

const version = 1

// Encode returns the stored form: version, numbers, method. Later versions only add at the end.
func (r Record) Encode() []byte {
	b := append(make([]byte, 0, 48), version, r.Deaths)
	b = binary.BigEndian.AppendUint64(b, uint64(r.Token))
	b = binary.BigEndian.AppendUint64(b, uint64(r.Until))
	b = binary.BigEndian.AppendUint64(b, r.Program)
	b = binary.AppendUvarint(b, uint64(len(r.Method)))
	b = append(b, r.Method...)
	b = binary.BigEndian.AppendUint64(b, uint64(r.Process.Node))
	b = binary.BigEndian.AppendUint64(b, uint64(r.Process.Boot))
	b = append(b, r.Excused, encodeBool(r.Outside), encodeBool(r.Crowded))
	b = binary.BigEndian.AppendUint64(b, uint64(r.Spared))
	if r.Version == "" {
		return b
	}

	b = binary.AppendUvarint(b, uint64(len(r.Version)))
	return append(b, r.Version...)
}

func encodeBool(v bool) byte {
	if v {
		return 1
	}
	return 0
}

// Decode decodes what Encode made. ok is false for anything else.
func Decode(b []byte) (r Record, ok bool) {
	const head = 2 + 3*8
	if len(b) < head || b[0] != version {
		return r, false
	}
	r = Record{Deaths: b[1], Token: shard.Token(binary.BigEndian.Uint64(b[2:])),
		Until:   int64(binary.BigEndian.Uint64(b[10:])),
		Program: binary.BigEndian.Uint64(b[18:])}
	n, size := binary.Uvarint(b[head:])
	if size <= 0 || n > uint64(len(b)-head-size) {
		return Record{}, false
	}
	r.Method = string(b[head+size:][:n])
	if b = b[head+size:][n:]; len(b) >= 2*8+2 { // a short record ends before
		r.Process = Process{ring.NodeID(binary.BigEndian.Uint64(b)),
			ring.BootID(binary.BigEndian.Uint64(b[8:]))}
		r.Excused, r.Outside = b[16], b[17] != 0
	}
	if len(b) >= 3*8+3 { // or here
		r.Crowded, r.Spared = b[18] != 0, int64(binary.BigEndian.Uint64(b[19:]))
		b = b[3*8+3:]
		if n, size := binary.Uvarint(b); size > 0 && n <= uint64(len(b)-size) {
			r.Version = string(b[size:][:n])
		}
	}
	return r, true
}

package store

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"slices"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/decode"
)

// Mark is how much of a replica's log and votes is certainly on disk.
type Mark struct {
	Group    ring.GroupID
	Replica  ring.ReplicaID
	Last     uint64 // index of the last entry
	LastTerm uint64 // its term
	Term     uint64 // Raft's hard state
	Vote     ring.ReplicaID
	Commit   uint64
	// Regressed says that the replica was once found behind an earlier mark. That holds until the
	// replica is removed.
	Regressed bool
}

// A watermark detects what Pebble cannot. If the end of the WAL is missing, Pebble opens the
// database without an error, but its replicas have forgotten entries and votes that other replicas
// rely on. To write a watermark, the engine stores an ascending number, the high-water mark, in the
// database and syncs it. Then it writes the same number and the marks to a separate file. If at
// open the database has a lower number than the file, the WAL has lost its end, and no replica that
// this directory had may run again.
type watermark struct {
	none   bool // there was no file at open; not stored
	behind bool // the database was behind the file at open; not stored
	seq    uint64
	lost   bool   // the database was once behind the file; this never changes back
	marks  []Mark // ascending by group
}

const (
	watermarkFormat = 1
	watermarkMagic  = "RFWM"
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func appendWatermark(b []byte, w watermark) []byte {
	b = append(b, watermarkMagic...)
	b = append(b, watermarkFormat)
	b = binary.AppendUvarint(b, w.seq)
	b = binary.AppendUvarint(b, flag(w.lost))
	b = binary.AppendUvarint(b, uint64(len(w.marks)))
	for _, m := range w.marks {
		for _, v := range [...]uint64{uint64(m.Group), uint64(m.Replica), m.Last, m.LastTerm,
			m.Term, uint64(m.Vote), m.Commit, flag(m.Regressed)} {
			b = binary.AppendUvarint(b, v)
		}
	}
	return binary.BigEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

func flag(v bool) uint64 {
	if v {
		return 1
	}
	return 0
}

func decodeWatermark(b []byte) (watermark, error) {
	var w watermark
	n := len(b) - 4
	if n < len(watermarkMagic)+1 || string(b[:len(watermarkMagic)]) != watermarkMagic ||
		crc32.Checksum(b[:n], castagnoli) != binary.BigEndian.Uint32(b[n:]) {
		return w, errors.New("its checksum is wrong")
	}
	d := decode.Reader{Rest: b[len(watermarkMagic):n]}
	if f := d.Byte(); f != watermarkFormat {
		return w, fmt.Errorf("it has format %d, and this version reads format %d",
			f, watermarkFormat)
	}
	w.seq = d.Uvarint()
	w.lost = d.Uvarint() != 0
	count := d.Uvarint()
	for ; count > 0 && d.Err == nil; count-- {
		m := Mark{
			Group:    ring.GroupID(d.Uvarint()),
			Replica:  ring.ReplicaID(d.Uvarint()),
			Last:     d.Uvarint(),
			LastTerm: d.Uvarint(),
			Term:     d.Uvarint(),
			Vote:     ring.ReplicaID(d.Uvarint()),
			Commit:   d.Uvarint(),
		}
		m.Regressed = d.Uvarint() != 0
		w.marks = append(w.marks, m)
	}
	return w, d.End("watermark")
}

// loadWatermark reads the file and the high-water mark. If the file is damaged it returns an error,
// because without the file a lost end of the WAL would go unnoticed.
func (e *Engine) loadWatermark() error {
	v, ok, err := e.get([]byte{spaceNode, nodeHighWater})
	if err != nil {
		return e.openError(err)
	}
	var highWater uint64
	if ok {
		if len(v) != 8 {
			return e.Damaged(errors.New("cannot read the high-water mark"))
		}
		highWater = binary.BigEndian.Uint64(v)
	}
	path := e.fs.PathJoin(e.dir, fileWatermark)
	b, err := e.readFile(fileWatermark)
	switch {
	// No watermark was written yet, or a crash came before the first one was complete; see
	// firstWatermark.
	case errors.Is(err, os.ErrNotExist) && highWater <= 1:
		e.watermark.none = true
	case errors.Is(err, os.ErrNotExist):
		return e.Damaged(fmt.Errorf("watermark file %s is missing", path))
	case err != nil:
		return e.Damaged(fmt.Errorf("watermark file %s: %w", path, err))
	default:
		if e.watermark, err = decodeWatermark(b); err != nil {
			return e.Damaged(fmt.Errorf("cannot read watermark file %s: %w", path, err))
		}
	}
	behind := highWater < e.watermark.seq
	e.watermark.behind = behind
	e.watermark.lost = e.watermark.lost || behind
	e.wmSeq = max(e.watermark.seq, highWater)
	if e.watermark.lost && !behind {
		return e.loadFirstSound()
	}
	return nil
}

// firstWatermark creates the file, if there is none, before the high-water mark is raised again.
// After that, a missing file is always a lost file. Without this rule, two crashes in a row during
// the first watermark would look like a lost file.
func (e *Engine) firstWatermark() error {
	if !e.watermark.none {
		return nil
	}
	if err := e.writeFile(fileWatermark,
		appendWatermark(nil, watermark{seq: e.wmSeq})); err != nil {
		return e.openError(err)
	}
	return nil
}

// WriteWatermark records how much of the replicas' logs is certainly on disk. Call it about once a
// second and when the node stops. Marks must describe synced data. It waits for three fsyncs, and
// sorts marks by group.
func (e *Engine) WriteWatermark(marks []Mark) error {
	e.watermarkMu.Lock()
	defer e.watermarkMu.Unlock()
	if err := e.forgetFirstSound(); err != nil {
		return err
	}
	seq := e.wmSeq + 1
	if err := e.put([]byte{spaceNode, nodeHighWater},
		binary.BigEndian.AppendUint64(nil, seq)); err != nil {
		return err
	}
	e.wmSeq = seq
	slices.SortFunc(marks, func(a, b Mark) int { return cmp.Compare(a.Group, b.Group) })
	if !e.gate.enter() {
		return ErrClosed
	}
	defer e.gate.leave()
	e.saveMember()
	return e.writeFile(fileWatermark,
		appendWatermark(nil, watermark{seq: seq, lost: e.watermark.lost, marks: marks}))
}

// Watermark returns the marks of the last watermark that was written before Open.
func (e *Engine) Watermark() []Mark { return slices.Clone(e.watermark.marks) }

// Regressed compares a replica, as Open found it, with the watermark. If the replica went
// backwards, it returns an error that says how. Such a replica may have forgotten entries and votes
// that other replicas rely on, so it must not vote again under this replica ID.
func (e *Engine) Regressed(now Mark) error {
	w := &e.watermark
	if e.MayHaveLost(now.Replica) {
		return e.lostTail()
	}
	bad := func(format string, args ...any) error {
		return fmt.Errorf(
			"data directory %s: replica %d of %v went backwards: %s; it must not vote: %s", e.dir,
			now.Replica, now.Group, fmt.Sprintf(format, args...), keepRemedy)
	}
	i, ok := slices.BinarySearchFunc(w.marks, now.Group,
		func(m Mark, g ring.GroupID) int { return cmp.Compare(m.Group, g) })
	if !ok || w.marks[i].Replica != now.Replica {
		return nil
	}
	was := w.marks[i]
	switch {
	case was.Regressed:
		return bad("an earlier start detected this")
	case now.Term < was.Term:
		return bad("it is in term %d and was in term %d", now.Term, was.Term)
	case now.Term == was.Term && was.Vote != 0 && now.Vote != was.Vote:
		return bad("in term %d it had voted for replica %d and now for %d",
			was.Term, was.Vote, now.Vote)
	case now.Commit < was.Commit:
		return bad("its commit index is %d and was %d", now.Commit, was.Commit)
	case now.Term == was.Term && was.LastTerm == was.Term && now.Last < was.Last:
		// The log may shrink within a term, but never by entries of that term's own leader.
		return bad("its log ends at %d and ended at %d, both in term %d",
			now.Last, was.Last, now.Term)
	}
	return nil
}

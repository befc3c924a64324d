package shard

import (
	"encoding/binary"
	"fmt"
	"math/bits"

	"github.com/cespare/xxhash/v2"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/decode"
)

// Limits on how much history a replica keeps. Each row takes about 60 bytes.
const (
	// HistoryTenures is how many ended tenures a replica keeps, besides the current one.
	HistoryTenures = 1024
	// HistoryCheckpoints is how many checkpoints a replica keeps, covering roughly the last million
	// entries.
	HistoryCheckpoints = 1024
	// HistoryWindow is how many log indexes one checkpoint covers.
	HistoryWindow = 1024
	// historyRecent is how many per-entry fingerprints are kept, in memory only.
	historyRecent = 128
	// HistoryFaults is how many faults are kept in full. Later ones are only counted.
	HistoryFaults = 16
)

// A Print is a fingerprint of the entries that took effect in a group. Replicas that applied the
// same entries compute the same Print at the same index, and a single differing byte changes it.
//
// The log is hashed in windows of HistoryWindow indexes, which are aligned identically on all
// replicas, wherever their histories begin. The hash is no defense against attackers, who could
// write to the log anyway.
type Print struct {
	Index  uint64 // the last entry that took effect
	Window uint64 // Index / HistoryWindow
	Hash   uint64 // hash of the entries that took effect in this window
	Chain  uint64 // hash of all earlier windows since the history's origin
}

func (p *Print) add(index, term uint64, kind byte, data []byte) (ended Print, ends bool) {
	if w := index / HistoryWindow; w != p.Window {
		if ends = p.Index != 0; ends {
			ended = *p
		}
		*p = Print{Window: w, Chain: p.Closed()}
	}
	p.Index = index
	p.Hash = mix(p.Hash, index, term<<8|uint64(kind), xxhash.Sum64(data))
	return ended, ends
}

// Closed returns Chain extended by the current window. A window in which nothing took effect leaves
// the chain unchanged.
func (p *Print) Closed() uint64 {
	if p.Hash == 0 {
		return p.Chain
	}
	return mix(p.Chain, p.Window, p.Hash, 0)
}

// mix folds three numbers into the hash h. It never returns 0, which is reserved for "empty".
func mix(h, a, b, c uint64) uint64 {
	for _, v := range [...]uint64{a, b, c} {
		hi, lo := bits.Mul64(h^0x9e3779b97f4a7c15, v^0xd6e8feb86659fd93)
		h = bits.RotateLeft64(h, 27) + (hi ^ lo) + v
	}
	return max(h, 1)
}

// A Tenure summarizes what a replica saw take effect under one token.
type Tenure struct {
	Number uint64 // counts from 1, separately on each replica
	Token  Token  // 0 if the shard had not been acquired yet
	Prev   Token  // the previous token, according to the acquire
	Term   uint64
	Epoch  ring.Epoch
	Holder Holder
	// SeqFrom is the last batch that took effect before this replica started recording the tenure,
	// or 0 if it recorded the whole tenure.
	SeqFrom  uint64
	Seq      uint64 // sequence number of the last batch or release
	Batches  uint64 // batches seen by this replica
	First    uint64 // index of the first batch entry, or 0
	Last     uint64 // index of the last batch entry
	Released uint64 // index of the release, or 0
	Refused  uint64 // commands that the fence refused during this tenure
	// LastRefused is the most recently refused command.
	LastRefused Refusal
	At          Print // just after the acquire; zero if this replica did not see it
	// When is this node's wall clock time on seeing the acquire, in Unix milliseconds, or 0 if
	// unknown. It differs between replicas.
	When int64
}

// A Refusal describes a command that the fence refused.
type Refusal struct {
	Index   uint64
	Token   Token // the command's token; for an acquire, its Prev
	Seq     uint64
	Verdict Verdict
}

// A Checkpoint is the fingerprint of a completed window.
type Checkpoint struct {
	Number uint64 // counts from 1, separately on each replica
	Print
	When int64 // when the window ended; see Tenure.When
}

// FaultKind identifies the rule that an entry broke by taking effect. New kinds get higher numbers.
type FaultKind uint8

// Each fault means that the system violated its guarantee.
const (
	FaultToken    FaultKind = 1 // a batch or release under a token that is not current
	FaultReleased FaultKind = 2 // a batch under a released token
	FaultSequence FaultKind = 3 // a batch out of sequence
	FaultEpoch    FaultKind = 4 // an acquire or configuration change with an older epoch
	FaultTerm     FaultKind = 5 // an acquire whose term is older, or differs from its entry's
	FaultPrev     FaultKind = 6 // an acquire that does not name the current token
)

func (k FaultKind) String() string {
	switch k {
	case FaultToken:
		return "took effect under a token that was not the current one"
	case FaultReleased:
		return "took effect after its token had been given back"
	case FaultSequence:
		return "took effect out of sequence"
	case FaultEpoch:
		return "took effect though its epoch was behind"
	case FaultTerm:
		return "took effect though its term was not the entry's own, or was behind"
	case FaultPrev:
		return "took the shard over without knowing the current token"
	}
	return fmt.Sprintf("broke rule %d", uint8(k))
}

// A Fault describes an entry that took effect although the fence should have refused it.
type Fault struct {
	Kind    FaultKind
	Index   uint64
	Token   Token // the entry's token
	Seq     uint64
	Current Token // the current token at the time; Last is its last sequence number
	Last    uint64
}

func (f Fault) String() string {
	return fmt.Sprintf(
		"entry %d (token %d, number %d) %v: the current token was %d, its last number %d", f.Index,
		f.Token, f.Seq, f.Kind, f.Current, f.Last)
}

// HistoryHead is a history's current state.
type HistoryHead struct {
	Index   uint64 // the history covers entries up to this index,
	Since   uint64 // starting after this one, where this replica began
	Origin  uint64 // where Now.Chain begins; below Since if inherited from a snapshot
	Entries uint64 // number of entries that took effect after Origin
	Now     Print
	Fence   Fence // the fence after entry Index
	Tenure  Tenure
	Ended   uint64 // number of ended tenures; the last HistoryTenures are kept
	Checked uint64 // number of checkpoints; the last HistoryCheckpoints are kept
	Faults  []Fault
	Faulty  uint64 // number of faults, whether kept or not
}

// A HistoryChange is an update to a history. It must be stored in the same batch that applies the
// corresponding entries.
type HistoryChange struct {
	Head        HistoryHead
	Tenures     []Tenure
	Checkpoints []Checkpoint
}

// A History is one replica's record of what took effect in its group: which process held the shard,
// what happened under each token, and fingerprints covering it all. Its purpose is to catch bugs in
// the fence, so it checks every accepted command independently. It is a pure state machine. A nil
// History records nothing.
//
// Apart from timestamps, a history depends only on the log, so two replicas that started at the
// same index record equal histories.
type History struct {
	head    HistoryHead
	pending HistoryChange
	due     bool
	recent  [historyRecent]Print // the n-th effective entry's is at n % historyRecent
	seen    uint64               // entries recorded since this History was created
}

// NewHistory starts a history after the given index, at which the fence is f. If a snapshot
// supplied another replica's history head for the same index, pass it as from; otherwise from is
// nil.
func NewHistory(index uint64, f Fence, from *HistoryHead) *History {
	h := HistoryHead{
		Index:  index,
		Since:  index,
		Origin: index,
		Fence:  f,
		Tenure: Tenure{Number: 1, Token: f.Token, Term: f.Term,
			Epoch: f.Epoch, Holder: f.Holder, SeqFrom: f.Seq, Seq: f.Seq},
	}
	if f.Released {
		h.Tenure.Released = index
	}
	if from != nil && from.Index == index && from.Fence == f {
		h.Origin = from.Origin
		h.Entries = from.Entries
		h.Now = from.Now
		h.Tenure = from.Tenure
		h.Tenure.Number = 1
	}
	return &History{head: h}
}

// ResumeHistory continues a stored history.
func ResumeHistory(h HistoryHead) *History { return &History{head: h} }

// Head returns a copy of the history's current state.
func (h *History) Head() HistoryHead {
	out := h.head
	out.Faults = append([]Fault(nil), out.Faults...)
	return out
}

// Recent returns the fingerprints after each of the last entries that took effect, in ascending
// order. Replicas queried at about the same time return overlapping lists.
func (h *History) Recent() []Print {
	n := min(h.seen, historyRecent)
	out := make([]Print, 0, n)
	for i := h.seen - n; i < h.seen; i++ {
		out = append(out, h.recent[i%historyRecent])
	}
	return out
}

// Command records the fence's verdict on c, which was decoded from the entry raw. wall is this
// node's time; see Tenure.When.
func (h *History) Command(index, term uint64, c *Command, raw []byte, v Verdict, wall int64) {
	if h == nil {
		return
	}
	t := &h.head.Tenure
	if v != Accepted {
		t.Refused++
		t.LastRefused = Refusal{Index: index, Token: c.Token, Seq: c.Seq, Verdict: v}
		if c.Kind == KindAcquire {
			t.LastRefused.Token, t.LastRefused.Seq = c.Acquire.Prev, 0
		}
		return
	}
	h.addPrint(index, term, byte(c.Kind), raw, wall)
	switch c.Kind {
	case KindAcquire:
		h.acquire(index, term, &c.Acquire, wall)
	case KindBatch:
		h.check(index, c)
		t.Batches += uint64(c.Count)
		t.Seq = c.Seq + uint64(c.Count) - 1
		if t.First == 0 {
			t.First = index
		}
		t.Last = index
	case KindRelease:
		h.check(index, c)
		t.Seq, t.Released = c.Seq, index
		h.due = true
	}
}

// Conf records a configuration change that took effect. epoch identifies the ring it was made for,
// and is 0 for a change that Raft generated itself.
func (h *History) Conf(index, term uint64, raw []byte, epoch ring.Epoch, wall int64) {
	if h == nil {
		return
	}
	const kind = 0xff // not used by any command
	h.addPrint(index, term, kind, raw, wall)
	if epoch != 0 && epoch < h.head.Fence.Epoch {
		h.fault(Fault{Kind: FaultEpoch, Index: index})
	}
	h.head.Fence.Epoch = max(h.head.Fence.Epoch, epoch)
}

func (h *History) addPrint(index, term uint64, kind byte, raw []byte, wall int64) {
	h.head.Entries++
	ended, ends := h.head.Now.add(index, term, kind, raw)
	h.recent[h.seen%historyRecent] = h.head.Now
	h.seen++
	if ends {
		h.head.Checked++
		h.pending.Checkpoints = append(h.pending.Checkpoints,
			Checkpoint{Number: h.head.Checked, Print: ended, When: wall})
		h.due = true
	}
}

func (h *History) acquire(index, term uint64, a *Acquire, wall int64) {
	t := &h.head.Tenure
	bad := func(k FaultKind) { h.fault(Fault{Kind: k, Index: index, Token: Token(index)}) }
	if a.Prev != t.Token {
		bad(FaultPrev)
	}
	if a.Term != term || term < t.Term {
		bad(FaultTerm)
	}
	if a.Epoch < max(t.Epoch, h.head.Fence.Epoch) {
		bad(FaultEpoch)
	}
	number := t.Number
	if t.Token != 0 {
		h.pending.Tenures = append(h.pending.Tenures, *t)
		h.head.Ended++
		number++
	}
	*t = Tenure{
		Number: number,
		Token:  Token(index),
		Prev:   a.Prev,
		Term:   term,
		Epoch:  a.Epoch,
		Holder: a.Holder,
		At:     h.head.Now,
		When:   wall,
	}
	h.head.Fence.Epoch = max(h.head.Fence.Epoch, a.Epoch)
	h.due = true
}

// check verifies an accepted batch or release against the current tenure.
func (h *History) check(index uint64, c *Command) {
	t := &h.head.Tenure
	bad := func(k FaultKind) { h.fault(Fault{Kind: k, Index: index, Token: c.Token, Seq: c.Seq}) }
	if c.Token != t.Token {
		bad(FaultToken)
		return
	}
	if t.Released != 0 {
		bad(FaultReleased)
	}
	if c.Seq != t.Seq+1 {
		bad(FaultSequence)
	}
}

func (h *History) fault(f Fault) {
	f.Current, f.Last = h.head.Tenure.Token, h.head.Tenure.Seq
	h.head.Faulty++
	if len(h.head.Faults) < HistoryFaults {
		h.head.Faults = append(h.head.Faults, f)
	}
	h.due = true
}

// Take advances the history to index, once all entries up to it are recorded; f is the fence after
// them. It returns the change that must be stored with those entries. The result is usually nil,
// because the fields that change with every entry can be recomputed from the log.
func (h *History) Take(index uint64, f Fence) *HistoryChange {
	if h == nil {
		return nil
	}
	h.head.Index, h.head.Fence = max(h.head.Index, index), f
	if !h.due {
		return nil
	}
	return h.Flush()
}

// Flush returns everything that must be stored, even if nothing is new. Call it before truncating
// the log.
func (h *History) Flush() *HistoryChange {
	if h == nil {
		return nil
	}
	c := h.pending
	c.Head = h.Head()
	h.pending, h.due = HistoryChange{}, false
	return &c
}

const historyFormat = 1

func appendPrint(b []byte, p *Print) []byte {
	b = appendUvarints(b, p.Index, p.Window)
	b = binary.BigEndian.AppendUint64(b, p.Hash)
	return binary.BigEndian.AppendUint64(b, p.Chain)
}

func readPrint(d *decode.Reader) (p Print) {
	p.Index, p.Window = d.Uvarint(), d.Uvarint()
	p.Hash, p.Chain = d.Uint64(), d.Uint64()
	return p
}

func appendTenure(b []byte, t *Tenure) []byte {
	b = appendUvarints(b, t.Number, uint64(t.Token), uint64(t.Prev), t.Term, uint64(t.Epoch),
		uint64(t.Holder.Replica), uint64(t.Holder.Node), uint64(t.Holder.Boot), t.SeqFrom, t.Seq,
		t.Batches, t.First, t.Last, t.Released, t.Refused, t.LastRefused.Index,
		uint64(t.LastRefused.Token), t.LastRefused.Seq, uint64(t.LastRefused.Verdict))
	return binary.AppendUvarint(appendPrint(b, &t.At), uint64(t.When))
}

func readTenure(d *decode.Reader) (t Tenure) {
	t.Number, t.Token, t.Prev = d.Uvarint(), Token(d.Uvarint()), Token(d.Uvarint())
	t.Term, t.Epoch = d.Uvarint(), ring.Epoch(d.Uvarint())
	t.Holder = Holder{
		Replica: ring.ReplicaID(d.Uvarint()),
		Node:    ring.NodeID(d.Uvarint()),
		Boot:    ring.BootID(d.Uvarint()),
	}
	t.SeqFrom = d.Uvarint()
	t.Seq = d.Uvarint()
	t.Batches = d.Uvarint()
	t.First = d.Uvarint()
	t.Last = d.Uvarint()
	t.Released, t.Refused = d.Uvarint(), d.Uvarint()
	t.LastRefused = Refusal{
		Index:   d.Uvarint(),
		Token:   Token(d.Uvarint()),
		Seq:     d.Uvarint(),
		Verdict: Verdict(d.Uvarint()),
	}
	t.At, t.When = readPrint(d), int64(d.Uvarint())
	return t
}

// AppendTenure appends the encoding of t to b.
func AppendTenure(b []byte, t *Tenure) []byte { return appendTenure(append(b, historyFormat), t) }

// DecodeTenure decodes a tenure encoded by [AppendTenure].
func DecodeTenure(b []byte) (Tenure, error) {
	d := decode.Reader{Rest: b}
	d.Format(historyFormat)
	t := readTenure(&d)
	return t, d.End("tenure")
}

// AppendCheckpoint appends the encoding of c to b.
func AppendCheckpoint(b []byte, c *Checkpoint) []byte {
	b = binary.AppendUvarint(append(b, historyFormat), c.Number)
	return binary.AppendUvarint(appendPrint(b, &c.Print), uint64(c.When))
}

// DecodeCheckpoint decodes a checkpoint encoded by [AppendCheckpoint].
func DecodeCheckpoint(b []byte) (Checkpoint, error) {
	d := decode.Reader{Rest: b}
	d.Format(historyFormat)
	c := Checkpoint{Number: d.Uvarint()}
	c.Print, c.When = readPrint(&d), int64(d.Uvarint())
	return c, d.End("checkpoint")
}

// AppendHistoryHead appends the encoding of h, as used both on disk and in snapshots.
func AppendHistoryHead(b []byte, h *HistoryHead) []byte {
	b = appendUvarints(append(b, historyFormat), h.Index, h.Since, h.Origin, h.Entries)
	b = appendPrint(b, &h.Now)
	fence := AppendFence(nil, h.Fence)
	b = append(binary.AppendUvarint(b, uint64(len(fence))), fence...)
	b = appendTenure(b, &h.Tenure)
	b = appendUvarints(b, h.Ended, h.Checked, h.Faulty, uint64(len(h.Faults)))
	for _, f := range h.Faults {
		b = appendUvarints(b, uint64(f.Kind), f.Index, uint64(f.Token), f.Seq, uint64(f.Current),
			f.Last)
	}
	return b
}

// DecodeHistoryHead decodes a head encoded by [AppendHistoryHead].
func DecodeHistoryHead(b []byte) (h HistoryHead, err error) {
	d := decode.Reader{Rest: b}
	d.Format(historyFormat)
	h.Index = d.Uvarint()
	h.Since = d.Uvarint()
	h.Origin = d.Uvarint()
	h.Entries = d.Uvarint()
	h.Now = readPrint(&d)
	fence := d.Bytes()
	if d.Err == nil {
		h.Fence, d.Err = DecodeFence(fence)
	}
	h.Tenure = readTenure(&d)
	h.Ended, h.Checked, h.Faulty = d.Uvarint(), d.Uvarint(), d.Uvarint()
	n := d.Uvarint()
	if n > HistoryFaults {
		d.Fail("%d faults; at most %d are kept", n, HistoryFaults)
	}
	for ; n > 0 && d.Err == nil; n-- {
		h.Faults = append(h.Faults, Fault{
			Kind: FaultKind(d.Uvarint()), Index: d.Uvarint(), Token: Token(d.Uvarint()),
			Seq: d.Uvarint(), Current: Token(d.Uvarint()), Last: d.Uvarint(),
		})
	}
	return h, d.End("history")
}

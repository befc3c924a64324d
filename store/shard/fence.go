package shard

import (
	"encoding/binary"
	"fmt"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/decode"
)

// Holder identifies the process that acquired a shard.
type Holder struct {
	Replica ring.ReplicaID
	Node    ring.NodeID
	Boot    ring.BootID
}

// A Fence records which owner may write to a shard. It is part of the shard's replicated state:
// every replica runs [Fence.Step] over the same log, so all reach the same verdicts. The zero value
// represents a shard that has never been acquired.
type Fence struct {
	Token    Token      // index of the last accepted acquire
	Seq      uint64     // number of the last batch that took effect under Token
	Epoch    ring.Epoch // never decreases
	Term     uint64     // Raft term in which Token was acquired
	Holder   Holder
	Released bool // the holder released Token, so its further commands are rejected
}

// A Position is a committed index in a shard's log, together with the fence after that entry. The
// fence lets a reader determine which of the following entries took effect.
type Position struct {
	Index uint64
	Fence Fence
}

// Orphaned reports whether the last owner, a process other than me, lost the shard without
// releasing it. Such an owner died or was cut off, so its events may have been interrupted.
func (f Fence) Orphaned(me Holder) bool {
	return f.Token != 0 && !f.Released && (f.Holder.Node != me.Node || f.Holder.Boot != me.Boot)
}

// A Verdict is the fence's decision on a command. The zero value is Accepted.
type Verdict uint8

const (
	Accepted      Verdict = iota
	StaleToken            // the token is not the current one
	SequenceGap           // an earlier batch was lost, or this one is a duplicate
	TokenReleased         // the holder already released the token
	TermMismatch          // the acquire entered the log in a different term than it was proposed in
	EpochBehind           // the acquire's epoch is lower than the fence's
)

func (v Verdict) String() string {
	switch v {
	case Accepted:
		return "accepted"
	case StaleToken:
		return "stale token"
	case SequenceGap:
		return "sequence gap"
	case TokenReleased:
		return "token released"
	case TermMismatch:
		return "term mismatch"
	case EpochBehind:
		return "epoch behind"
	}
	return fmt.Sprintf("verdict %d", uint8(v))
}

// Step decides whether the command at (index, term) in the shard's log takes effect, and returns
// the resulting fence. A rejected command changes nothing. A batch must carry the current token and
// the next sequence number, so a former owner's batch is rejected with [StaleToken].
//
// The token alone is not enough, because Raft may drop one proposal and commit the next.
// Consecutive sequence numbers ensure that the batches taking effect under a token are exactly a
// prefix of those submitted. Otherwise a batch could take effect without an earlier one that it
// depends on.
func (f Fence) Step(index, term uint64, c *Command) (Fence, Verdict) {
	switch c.Kind {
	case KindAcquire:
		return f.acquire(index, term, &c.Acquire)
	case KindBatch:
		if v := f.check(c.Token, c.Seq); v != Accepted {
			return f, v
		}
		f.Seq = c.Seq + uint64(c.Count) - 1
		return f, Accepted
	case KindRelease:
		if v := f.check(c.Token, c.Seq); v != Accepted {
			return f, v
		}
		f.Seq = c.Seq
		f.Released = true
		return f, Accepted
	}
	// DecodeCommand returns no other kinds.
	panic(fmt.Sprintf("store: fence asked about command kind %d", c.Kind))
}

func (f Fence) acquire(index, term uint64, a *Acquire) (Fence, Verdict) {
	switch {
	case a.Prev != f.Token:
		return f, StaleToken
	case a.Term != term:
		return f, TermMismatch
	case a.Epoch < f.Epoch:
		return f, EpochBehind
	}
	return Fence{Token: Token(index), Epoch: a.Epoch, Term: term, Holder: a.Holder}, Accepted
}

// check applies the rules shared by batches and releases.
func (f Fence) check(t Token, seq uint64) Verdict {
	switch {
	case t != f.Token:
		return StaleToken
	case f.Released:
		return TokenReleased
	case seq != f.Seq+1:
		return SequenceGap
	}
	return Accepted
}

const fenceFormat = 1

// AppendFence appends the encoding of f: a format byte followed by uvarints.
func AppendFence(b []byte, f Fence) []byte {
	b = append(b, fenceFormat)
	for _, v := range [...]uint64{uint64(f.Token), f.Seq, uint64(f.Epoch), f.Term,
		uint64(f.Holder.Replica), uint64(f.Holder.Node), uint64(f.Holder.Boot)} {
		b = binary.AppendUvarint(b, v)
	}
	if f.Released {
		return append(b, 1)
	}
	return append(b, 0)
}

// DecodeFence decodes a fence encoded by [AppendFence]. Trailing bytes are an error.
func DecodeFence(b []byte) (Fence, error) {
	var f Fence
	d := decode.Reader{Rest: b}
	if k := d.Byte(); d.Err == nil && k != fenceFormat {
		return f, fmt.Errorf("store: fence of format %d; this version reads format %d: "+
			"use the version that wrote it", k, fenceFormat)
	}
	f.Token = Token(d.Uvarint())
	f.Seq = d.Uvarint()
	f.Epoch = ring.Epoch(d.Uvarint())
	f.Term = d.Uvarint()
	f.Holder = Holder{
		Replica: ring.ReplicaID(d.Uvarint()),
		Node:    ring.NodeID(d.Uvarint()),
		Boot:    ring.BootID(d.Uvarint()),
	}
	switch d.Byte() {
	case 0:
	case 1:
		f.Released = true
	default:
		d.Fail("released flag is neither 0 nor 1")
	}
	return f, d.End("fence")
}

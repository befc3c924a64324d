package shard

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/bits"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/decode"
)

// CommandKind identifies the kind of entry in a shard's log. New kinds get higher numbers.
type CommandKind uint8

const (
	KindAcquire CommandKind = 1
	KindBatch   CommandKind = 2
	KindRelease CommandKind = 3
)

// Acquire is a request to own the shard. It is accepted if and only if Prev is the current token,
// Term matches its log entry's term, and Epoch is at least the fence's epoch.
type Acquire struct {
	Prev   Token
	Term   uint64
	Epoch  ring.Epoch
	Holder Holder
}

// A Command is a decoded entry from a shard's log. KindAcquire uses the Acquire field, and the
// other kinds use the remaining fields.
type Command struct {
	Kind    CommandKind
	Acquire Acquire
	Token   Token
	Seq     uint64  // sequence number of the entry's first batch, or of the release
	Count   uint32  // number of batches in the entry, at least 1
	Writes  []Write // from all batches, in order; the last write to a key wins
}

// Limits on a log entry. Proposers stay below them, and decoders refuse larger entries.
const (
	MaxBatchBytes  = 8 << 20
	MaxBatchWrites = 10000
	MaxEntryBytes  = 16 << 20
)

// WriteOverhead bounds the bytes that encoding a write adds to its keys and value.
const WriteOverhead = 8

// WriteSize returns the size that w counts against the limits.
func WriteSize(w *Write) int { return len(w.Key) + len(w.Value) + len(w.End) + WriteOverhead }

// MaxEncodedBatch bounds the encoded size of one batch. It leaves room for the entry and message
// headers within a Raft frame, whose size limit must never change between versions.
const MaxEncodedBatch = MaxBatchBytes + 63<<10

// ErrTooLarge means that a batch does not fit in a log entry. Nothing was submitted.
var ErrTooLarge = errors.New("store: the batch is too large for the log")

// CheckBatch returns [ErrTooLarge] if the writes do not fit in a log entry. A lease refuses such a
// batch, because neither its entry nor any later one would ever reach a follower, stopping the
// shard.
func CheckBatch(writes []Write) error {
	field := func(b []byte) int { return (bits.Len(uint(len(b))|1)+6)/7 + len(b) }
	size := 0
	for i := range writes {
		w := &writes[i]
		size += 1 + field(w.Key)
		switch {
		case w.IsRange():
			size += field(w.End)
		case !w.Delete:
			size += field(w.Value)
		}
	}
	if size > MaxEncodedBatch {
		return ErrTooLarge
	}
	return nil
}

// AppendAcquire appends an encoded acquire command to b.
func AppendAcquire(b []byte, a Acquire) []byte {
	b = append(b, byte(KindAcquire))
	for _, v := range [...]uint64{uint64(a.Prev), a.Term, uint64(a.Epoch),
		uint64(a.Holder.Replica), uint64(a.Holder.Node), uint64(a.Holder.Boot)} {
		b = binary.AppendUvarint(b, v)
	}
	return b
}

// AppendRelease appends an encoded release command to b.
func AppendRelease(b []byte, t Token, seq uint64) []byte {
	b = append(b, byte(KindRelease))
	b = binary.AppendUvarint(b, uint64(t))
	return binary.AppendUvarint(b, seq)
}

// AppendBatchHead appends the header for an entry containing count batches, numbered from seq.
// Follow it with [AppendWrite] for each write.
func AppendBatchHead(b []byte, t Token, seq uint64, count uint32) []byte {
	b = append(b, byte(KindBatch))
	b = binary.AppendUvarint(b, uint64(t))
	b = binary.AppendUvarint(b, seq)
	return binary.AppendUvarint(b, uint64(count))
}

const (
	writePut         byte = 1
	writeDelete      byte = 2
	writeDeleteRange byte = 3
)

// AppendWrite appends one encoded write to a batch entry.
func AppendWrite(b []byte, w *Write) []byte {
	switch {
	case w.IsRange():
		return appendBytes(appendBytes(append(b, writeDeleteRange), w.Key), w.End)
	case w.Delete:
		return appendBytes(append(b, writeDelete), w.Key)
	}
	return appendBytes(appendBytes(append(b, writePut), w.Key), w.Value)
}

// DecodeCommand decodes an entry into c, reusing c.Writes. Keys and values alias b.
func DecodeCommand(b []byte, c *Command) error {
	if len(b) > MaxEntryBytes {
		return fmt.Errorf("store: entry of %d bytes; at most %d are allowed", len(b), MaxEntryBytes)
	}
	d := decode.Reader{Rest: b}
	*c = Command{Kind: CommandKind(d.Byte()), Writes: c.Writes[:0]}
	switch c.Kind {
	case KindAcquire:
		c.Acquire.Prev = Token(d.Uvarint())
		c.Acquire.Term = d.Uvarint()
		c.Acquire.Epoch = ring.Epoch(d.Uvarint())
		c.Acquire.Holder = Holder{
			Replica: ring.ReplicaID(d.Uvarint()),
			Node:    ring.NodeID(d.Uvarint()),
			Boot:    ring.BootID(d.Uvarint()),
		}
	case KindRelease:
		c.Token = Token(d.Uvarint())
		c.Seq = d.Uvarint()
	case KindBatch:
		decodeBatch(&d, c)
	default:
		d.Fail("command kind %d; this version knows 1 to 3", c.Kind)
	}
	return d.End("entry")
}

func decodeBatch(d *decode.Reader, c *Command) {
	c.Token = Token(d.Uvarint())
	c.Seq = d.Uvarint()
	n := d.Uvarint()
	if d.Err == nil && (n == 0 || n > MaxEntryBytes || c.Seq == 0 || c.Seq+n < c.Seq) {
		d.Fail("%d batches from number %d", n, c.Seq)
	}
	c.Count = uint32(n)
	c.Writes = decodeWrites(d, c.Writes, math.MaxInt)
}

// DecodeWrites decodes writes encoded by [AppendWrite], appending them to ws until its length
// reaches limit, and returns the remaining bytes. Keys and values alias b.
func DecodeWrites(b []byte, ws []Write, limit int) (_ []Write, rest []byte, err error) {
	d := decode.Reader{Rest: b}
	ws = decodeWrites(&d, ws, limit)
	return ws, d.Rest, d.Err
}

func decodeWrites(d *decode.Reader, ws []Write, limit int) []Write {
	for d.Err == nil && len(d.Rest) > 0 && len(ws) < limit {
		var w Write
		switch op := d.Byte(); op {
		case writePut:
			w.Key = d.Bytes()
			w.Value = d.Bytes()
		case writeDelete:
			w.Key = d.Bytes()
			w.Delete = true
		case writeDeleteRange:
			w.Key = d.Bytes()
			w.End = d.Bytes()
			w.Delete = true
		default:
			d.Fail("unknown write kind %d", op)
		}
		if d.Err == nil {
			ws = append(ws, w)
		}
	}
	return ws
}

package post

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/retry"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/decode"
	"github.com/ringfence/ringfence/store/shard"
)

// A waiting message has a record under its sender: MetaMessages ‖ number. If a try has failed, a
// second record follows, with one more byte in its key. Each record has a shard.PostKey of the same
// name, so that a new owner finds all messages without reading their arguments. The second record
// also has an entry in the due index.

// Limits of messages.
const (
	MaxWaiting = 10_000    // messages of one sender
	MaxArg     = 64 << 10  // bytes of an argument
	MaxTag     = 1 << 10   // bytes of a reply's tag
	MaxResult  = 256 << 10 // bytes of a result in a reply
)

const format = 1

// Origin is where a message got its number. A restore begins new logs, which give out the same
// tokens again. So numbers are unique only within their origin.
type Origin struct {
	Cluster ring.ClusterID
	Shard   ring.ShardID
}

func (o Origin) append(b []byte) []byte { return o.appendWithCause(b, 0) }

// appendWithCause puts a message's cause above the 32 bits of the shard.
func (o Origin) appendWithCause(b []byte, cause uint32) []byte {
	return binary.AppendUvarint(append(b, o.Cluster[:]...), uint64(cause)<<32|uint64(o.Shard))
}

func readOrigin(d *decode.Reader) (o Origin, cause uint32) {
	copy(o.Cluster[:], d.Take(uint64(len(o.Cluster))))
	n := d.Uvarint()
	o.Shard = ring.ShardID(n)
	return o, uint32(n >> 32)
}

// Seq orders the messages of one origin. Count begins at 1 under each token.
type Seq struct {
	Token shard.Token
	Count uint64
}

func (s Seq) compare(t Seq) int {
	return cmp.Or(cmp.Compare(s.Token, t.Token), cmp.Compare(s.Count, t.Count))
}

func (s Seq) append(b []byte) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(b, uint64(s.Token)), s.Count)
}

func readSeq(d *decode.Reader) Seq { return Seq{shard.Token(d.Uvarint()), d.Uvarint()} }

// Number names a message among those of its sender, and orders them.
type Number struct {
	// Generation is higher than that of the waiting messages of other origins, so those go first.
	Generation uint32
	Seq
}

const numberSize = 4 + 8 + 8

func (n Number) compare(m Number) int {
	return cmp.Or(cmp.Compare(n.Generation, m.Generation), n.Seq.compare(m.Seq))
}

func (n Number) key() []byte {
	b := binary.BigEndian.AppendUint32(make([]byte, 0, numberSize+1), n.Generation)
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(b, uint64(n.Token)), n.Count)
}

// parseName parses what follows the sender in a key. failure says that the key is that of the
// second record.
func parseName(b []byte) (n Number, failure, ok bool) {
	if failure = len(b) == numberSize+1 && b[numberSize] == 1; !failure && len(b) != numberSize {
		return n, false, false
	}
	be := binary.BigEndian
	return Number{be.Uint32(b), Seq{shard.Token(be.Uint64(b[4:])), be.Uint64(b[12:])}}, failure,
		true
}

// String returns the ID by which operators know the message.
func (n Number) String() string { return fmt.Sprintf("%d-%d-%d", n.Generation, n.Token, n.Count) }

// ParseNumber parses what String returns.
func ParseNumber(s string) (Number, error) {
	if p := strings.Split(strings.TrimSpace(s), "-"); len(p) == 3 {
		g, err0 := strconv.ParseUint(p[0], 10, 32)
		t, err1 := strconv.ParseUint(p[1], 10, 64)
		c, err2 := strconv.ParseUint(p[2], 10, 64)
		if errors.Join(err0, err1, err2) == nil {
			return Number{uint32(g), Seq{shard.Token(t), c}}, nil
		}
	}
	return Number{}, fmt.Errorf("%.60q is not the ID of a message: want one that inspect shows, "+
		"such as 0-12-3", s)
}

// Ref names a message.
type Ref struct {
	From actor.ID
	Number
}

// Key returns the key of the message's record.
func (r Ref) Key() []byte { return recordKey(r.From, r.key()) }

func recordKey(from actor.ID, name []byte) []byte {
	return append(shard.MetaKey(from.Class, from.Key, shard.MetaMessages), name...)
}

// PartRetry begins the part in the due index for a message's next try.
const PartRetry = "m"

func (r Ref) dueKey(at int64) []byte {
	return shard.DueKey(at, r.From.Class, r.From.Key, PartRetry+string(r.key()))
}

// RefOf returns the message whose retry a part of the index stands for.
func RefOf(from actor.ID, part string) (Ref, bool) {
	name, isRetry := strings.CutPrefix(part, PartRetry)
	n, failure, ok := parseName([]byte(name))
	return Ref{from, n}, isRetry && ok && !failure
}

// Message is what a sender has stored.
type Message struct {
	Origin  Origin
	Cause   uint32 // why it was sent; 0: unknown
	To      actor.ID
	Method  string
	ReplyTo string // the sender's method that gets the result; empty: none
	Tag     string
	Arg     []byte // msgpack; empty: none
	Trace   string // an encoded tracing.Context; empty: none
}

func appendText(b []byte, s string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(s))), s...)
}

func appendID(b []byte, id actor.ID) []byte { return appendText(appendText(b, id.Class), id.Key) }

func readID(d *decode.Reader) actor.ID {
	return actor.ID{Class: string(d.Bytes()), Key: string(d.Bytes())}
}

// encode returns the record, and the part of it that is the value of the shard.PostKey.
func (m *Message) encode() (b, head []byte) {
	b = make([]byte, 0, 40+len(m.To.Class)+len(m.To.Key)+len(m.Method)+len(m.ReplyTo)+len(m.Tag)+
		len(m.Arg)+len(m.Trace))
	tag := m.Tag
	switch {
	case m.Trace == "":
	case m.ReplyTo == "" && tag == "":
		tag = tracePrefix + m.Trace
	default:
		b = appendText(append(b, tracedFormat), m.Trace)
	}
	start := len(b)
	b = appendID(m.Origin.appendWithCause(append(b, format), m.Cause), m.To)
	head = b[start:len(b):len(b)]
	b = appendText(appendText(appendText(b, m.Method), m.ReplyTo), tag)
	return append(b, m.Arg...), head
}

func readHead(d *decode.Reader) (Origin, actor.ID) {
	d.Format(format)
	origin, _ := readOrigin(d)
	return origin, readID(d)
}

// DecodeMessage decodes a message's record. Arg aliases b.
func DecodeMessage(b []byte) (m Message, _ error) {
	trace, b := cutTrace(b)
	m.Trace = string(trace)
	d := decode.Reader{Rest: b}
	d.Format(format)
	m.Origin, m.Cause = readOrigin(&d)
	m.To = readID(&d)
	m.Method, m.ReplyTo, m.Tag = string(d.Bytes()), string(d.Bytes()), string(d.Bytes())
	if trace, ok := strings.CutPrefix(m.Tag, tracePrefix); ok && m.ReplyTo == "" {
		m.Trace, m.Tag = trace, ""
	}
	m.Arg = d.Take(uint64(len(d.Rest)))
	return m, d.End("the record of a message")
}

// Writes returns the two writes that store a new message. They must stay next to each other in
// their batch. place only keeps the keys of one batch apart: Office.Stamp replaces it.
func (m *Message) Writes(from actor.ID, place int) []shard.Write {
	name := Number{Seq: Seq{Count: uint64(place)}}.key()
	b, head := m.encode()
	return []shard.Write{{Key: recordKey(from, name), Value: b},
		{Key: shard.PostKey(from.Class, from.Key, name), Value: head}}
}

// FindPlace returns the place that Message.Writes was given for w, until Office.Stamp replaces it.
func FindPlace(w *shard.Write) int { return int(binary.BigEndian.Uint64(w.Key[len(w.Key)-8:])) }

// IsNew reports whether w is the second of the writes of Message.Writes.
func IsNew(w *shard.Write) bool {
	if w.Delete || !shard.IsPostKey(w.Key) {
		return false
	}
	_, rest, _ := bytes.Cut(w.Key, []byte{0})
	_, name, _ := bytes.Cut(rest, []byte{0})
	return len(name) == numberSize
}

func decodeFailure(b []byte) (retry.Failure, error) {
	d := decode.Reader{Rest: b}
	d.Format(format)
	f := retry.Read(&d)
	return f, d.End("the record of a message's failure")
}

// failureWrites stores f. indexed is the time of the message in the due index, or 0.
func (r Ref) failureWrites(ws []shard.Write, f *retry.Failure, indexed int64) []shard.Write {
	name, value := append(r.key(), 1), f.Append([]byte{format})
	if indexed != 0 && indexed != f.Retry {
		ws = append(ws, shard.Write{Key: r.dueKey(indexed), Delete: true})
	}
	return append(ws, shard.Write{Key: recordKey(r.From, name), Value: value},
		shard.Write{Key: shard.PostKey(r.From.Class, r.From.Key, name), Value: value},
		shard.Write{Key: r.dueKey(f.Retry), Value: []byte{}})
}

// removal removes all keys of the message. indexed is as for failureWrites.
func (r Ref) removal(ws []shard.Write, indexed int64) []shard.Write {
	names := [][]byte{r.key()}
	if indexed != 0 {
		names = append(names, append(r.key(), 1))
		ws = append(ws, shard.Write{Key: r.dueKey(indexed), Delete: true})
	}
	for _, name := range names {
		ws = append(ws, shard.Write{Key: recordKey(r.From, name), Delete: true},
			shard.Write{Key: shard.PostKey(r.From.Class, r.From.Key, name), Delete: true})
	}
	return ws
}

// HoldKey returns the key that holds back all messages of a sender while it exists.
func HoldKey(from actor.ID) []byte { return shard.PostKey(from.Class, from.Key, nil) }

// Waiting is a stored message.
type Waiting struct {
	Number Number
	Message
	Failure retry.Failure
}

// Each calls fn for the stored messages of a sender in order, from the one numbered first, until fn
// returns false.
func Each(r shard.Reader, from actor.ID, first Number, fn func(*Waiting) bool) error {
	prefix := recordKey(from, nil)
	var last *Waiting // waits for its second record
	var bad error
	err := r.Scan(Ref{from, first}.Key(), shard.PrefixEnd(prefix), false, func(k, v []byte) bool {
		n, failure, ok := parseName(k[len(prefix):])
		switch {
		case !ok || failure && (last == nil || last.Number != n):
			bad = fmt.Errorf("%s is not a message record", shard.DescribeKey(k))
		case failure:
			last.Failure, bad = decodeFailure(v)
		case last != nil && !fn(last):
			last = nil
			return false
		default:
			last = &Waiting{Number: n}
			last.Message, bad = DecodeMessage(bytes.Clone(v))
		}
		return bad == nil
	})
	if err = cmp.Or(err, bad); err == nil && last != nil {
		fn(last)
	}
	return err
}

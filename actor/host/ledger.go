package host

import (
	"bytes"
	"cmp"
	"io"
	"slices"
	"sync"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/actor"
)

// record is the stored result of a call with an idempotency key. It is a msgpack array, so new
// fields must come last.
type record struct {
	State    uint8
	Seq      uint64 // numbers the object's records in the order in which they were made
	At       int64  // time of the call in ms since the epoch; informational only
	Method   string
	Arg      []byte // hash of the argument and its encoding
	Encoding uint8
	Value    []byte
	Code     uint16 // 0: success
	Flags    uint8
	App      string
	Message  string
}

// The states of a record are stored. Never give a number another meaning.
const (
	// The call has begun and not ended, although some of its effects are stored or took place
	// elsewhere.
	recordBegun     uint8 = 1
	recordAnswered  uint8 = 2
	recordNotStored uint8 = 3 // the call ran, but its answer was too large to store
)

const (
	flagRetryable = 1 << iota
	flagOverloaded
	flagRemote
	flagReset
	flagRelayed
)

// decode decodes what encode wrote. Fields that b lacks become zero, and fields of later versions
// are ignored. The record does not share memory with b.
//
// It checks each declared length against the bytes that are there before it allocates. The msgpack
// library would first allocate up to some MiB.
func (r *record) decode(b []byte) error {
	in := bytes.NewReader(b)
	dec := msgpack.NewDecoder(in)
	fields, err := dec.DecodeArrayLen()
	if err != nil {
		return err
	}
	take := func(into any) {
		if fields <= 0 || err != nil {
			return
		}
		fields--
		switch into := into.(type) {
		case *uint8:
			*into, err = dec.DecodeUint8()
		case *uint16:
			*into, err = dec.DecodeUint16()
		case *uint64:
			*into, err = dec.DecodeUint64()
		case *int64:
			*into, err = dec.DecodeInt64()
		case *[]byte:
			*into, err = decodeBytes(dec, in)
		case *string:
			var s []byte
			s, err = decodeBytes(dec, in)
			*into = string(s)
		}
	}
	*r = record{}
	for _, into := range []any{&r.State, &r.Seq, &r.At, &r.Method, &r.Arg, &r.Encoding, &r.Value,
		&r.Code, &r.Flags, &r.App, &r.Message} {
		take(into)
	}
	return err
}

// decodeBytes decodes a string or bytes. It returns nil for nil.
func decodeBytes(dec *msgpack.Decoder, in *bytes.Reader) ([]byte, error) {
	n, err := dec.DecodeBytesLen()
	if err != nil || n < 0 {
		return nil, err
	}
	if n > in.Len() {
		return nil, io.ErrUnexpectedEOF
	}
	b := make([]byte, n)
	return b, dec.ReadFull(b)
}

func (r *record) encode() []byte {
	var buf bytes.Buffer
	enc := msgpack.NewEncoder(&buf)
	enc.UseArrayEncodedStructs(true)
	enc.UseCompactInts(true)
	if err := enc.Encode(r); err != nil {
		// Every field of a record can be encoded.
		panic("host: a record cannot be encoded: " + err.Error())
	}
	return buf.Bytes()
}

func (r *record) setError(e *actor.Error) {
	r.Code, r.App, r.Message = uint16(e.Code), e.App, e.Message
	for flag, set := range map[uint8]bool{flagRetryable: e.Retryable, flagOverloaded: e.Overloaded,
		flagRemote: e.Remote, flagReset: e.Reset, flagRelayed: e.Relayed} {
		if set {
			r.Flags |= flag
		}
	}
}

func (r *record) error() *actor.Error {
	return &actor.Error{Code: actor.Code(r.Code), Outcome: actor.Ran, App: r.App,
		Message:   r.Message,
		Retryable: r.Flags&flagRetryable != 0, Overloaded: r.Flags&flagOverloaded != 0,
		Remote: r.Flags&flagRemote != 0, Reset: r.Flags&flagReset != 0,
		Relayed: r.Flags&flagRelayed != 0}
}

// ledger tracks the idempotency keys of an activation's object: those that are stored, and those
// whose calls are in progress. It includes records whose batches are not yet applied. If such a
// batch is lost, the activation ends, and the ledger with it. Its lock is taken last.
type ledger struct {
	mu     sync.Mutex
	begun  map[string]*attempt
	loaded bool
	kept   []keptKey // oldest first
	bytes  int       // size of all kept records
	seq    uint64    // number of the newest record
}

type keptKey struct {
	key   string
	seq   uint64
	bytes int
}

func (l *ledger) attempt(key string) *attempt {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.begun[key]
}

func (l *ledger) begin(a *attempt) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.begun == nil {
		l.begun = make(map[string]*attempt)
	}
	l.begun[a.key] = a
}

func (l *ledger) end(a *attempt) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.begun, a.key)
	close(a.ended)
}

func (l *ledger) isLoaded() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.loaded
}

// load sets the keys that are stored. They may come in any order.
func (l *ledger) load(keys []keptKey) {
	l.mu.Lock()
	defer l.mu.Unlock()
	slices.SortFunc(keys, func(a, b keptKey) int { return cmp.Compare(a.seq, b.seq) })
	l.loaded, l.kept = true, keys
	for _, k := range keys {
		l.bytes += k.bytes
		l.seq = max(l.seq, k.seq)
	}
}

// keep gives rec its number and replaces an earlier record of its key. It returns the encoded
// record, and the keys to forget so that there is room for it.
func (l *ledger) keep(rec *record, key string) (value []byte, forgotten []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.seq++
	rec.Seq = l.seq
	value = rec.encode()
	if i := slices.IndexFunc(l.kept, func(k keptKey) bool { return k.key == key }); i >= 0 {
		l.forget(i)
	}
	size := len(key) + len(value)
	for len(l.kept) > 0 && l.full(size) {
		forgotten = append(forgotten, l.kept[0].key)
		l.forget(0)
	}
	l.kept = append(l.kept, keptKey{key: key, seq: rec.Seq, bytes: size})
	l.bytes += size
	return value, forgotten
}

func (l *ledger) forget(i int) {
	l.bytes -= l.kept[i].bytes
	l.kept = slices.Delete(l.kept, i, i+1)
}

// full reports whether the oldest key must be evicted before another of this size is added. Age
// does not count: an owner whose clock is a day ahead would forget every key, and calls would run
// twice.
func (l *ledger) full(size int) bool {
	return len(l.kept) >= actor.IdempotentKeys || l.bytes+size > actor.IdempotentBytes
}

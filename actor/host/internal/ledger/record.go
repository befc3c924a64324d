package ledger

import (
	"bytes"
	"io"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/actor"
)

// Record is the stored result of a call with an idempotency key. It is a msgpack array, so new
// fields must come last.
type Record struct {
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
	Caller   string // the user; empty: anybody may get the reply
}

// The states of a record are stored. Never give a number another meaning.
const (
	// The call has begun and not ended, although some of its effects are stored or took place
	// elsewhere.
	Begun     uint8 = 1
	Answered  uint8 = 2
	NotStored uint8 = 3 // the call ran, but its answer was too large to store
)

const (
	flagRetryable = 1 << iota
	flagOverloaded
	flagRemote
	flagReset
	flagRelayed
)

// Decode decodes what Encode wrote. Fields that b lacks become zero, and fields of later versions
// are ignored. The record does not share memory with b.
//
// It checks each declared length against the bytes that are there before it allocates. The msgpack
// library would first allocate up to some MiB.
func (r *Record) Decode(b []byte) error {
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
	*r = Record{}
	for _, into := range []any{&r.State, &r.Seq, &r.At, &r.Method, &r.Arg, &r.Encoding, &r.Value,
		&r.Code, &r.Flags, &r.App, &r.Message, &r.Caller} {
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

func (r *Record) Encode() []byte {
	var buf bytes.Buffer
	enc := msgpack.NewEncoder(&buf)
	enc.UseArrayEncodedStructs(true)
	enc.UseCompactInts(true)
	if err := enc.Encode(r); err != nil {
		// Every field of a record can be encoded.
		panic("ledger: a record cannot be encoded: " + err.Error())
	}
	return buf.Bytes()
}

func (r *Record) SetError(e *actor.Error) {
	r.Code, r.App, r.Message = uint16(e.Code), e.App, e.Message
	for flag, set := range map[uint8]bool{flagRetryable: e.Retryable, flagOverloaded: e.Overloaded,
		flagRemote: e.Remote, flagReset: e.Reset, flagRelayed: e.Relayed} {
		if set {
			r.Flags |= flag
		}
	}
}

func (r *Record) Err() *actor.Error {
	return &actor.Error{Code: actor.Code(r.Code), Outcome: actor.Ran, App: r.App,
		Message:   r.Message,
		Retryable: r.Flags&flagRetryable != 0, Overloaded: r.Flags&flagOverloaded != 0,
		Remote: r.Flags&flagRemote != 0, Reset: r.Flags&flagReset != 0,
		Relayed: r.Flags&flagRelayed != 0}
}

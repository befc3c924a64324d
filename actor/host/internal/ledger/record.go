package ledger

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"io"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/actor"
)

// Record is the stored result of a call with an idempotency key. It is a msgpack array, so new
// fields must come last.
type Record struct {
	State    uint8
	Seq      uint64 // numbers the object's records in the order in which they were made
	At       int64  // time of the call in ms since the epoch
	Method   string
	Arg      []byte // hash of the argument and its encoding
	Encoding uint8
	Value    []byte
	Code     uint16 // 0: success
	Flags    uint8
	App      string
	Message  string
	Caller   string // the user; empty: anybody may get the reply
	Life     int64  // how many ms the class has chosen to keep the key, or 0
}

// The states of a record are stored. Never give a number another meaning.
const (
	// The call has begun and not ended, although some of its effects are stored or took place
	// elsewhere.
	Begun     uint8 = 1
	Answered  uint8 = 2
	NotStored uint8 = 3 // the call ran, but its answer is not kept
)

const (
	flagRetryable = 1 << iota
	flagOverloaded
	flagRemote
	flagReset
	flagRelayed
	flagForProgram // see MarkForProgram
)

// Decode decodes what Encode wrote. Fields that b lacks become zero, and fields of later versions
// are ignored. The record does not share memory with b.
//
// It checks each declared length against the bytes that are there before it allocates. The msgpack
// library would first allocate up to some MiB.
func (r *Record) Decode(b []byte) error {
	in := bytes.NewReader(b)
	dec := msgpack.GetDecoder()
	defer msgpack.PutDecoder(dec)
	dec.Reset(in)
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
		&r.Code, &r.Flags, &r.App, &r.Message, &r.Caller, &r.Life} {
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
	buf := bytes.NewBuffer(make([]byte, 0, 40+len(r.Method)+len(r.Arg)+len(r.Caller)+r.replySize()))
	enc := msgpack.GetEncoder()
	defer msgpack.PutEncoder(enc)
	enc.Reset(buf)

	err := errors.Join(enc.EncodeArrayLen(13), enc.EncodeUint(uint64(r.State)),
		enc.EncodeUint(r.Seq), enc.EncodeInt(r.At), enc.EncodeString(r.Method),
		enc.EncodeBytes(r.Arg), enc.EncodeUint(uint64(r.Encoding)), enc.EncodeBytes(r.Value),
		enc.EncodeUint(uint64(r.Code)), enc.EncodeUint(uint64(r.Flags)), enc.EncodeString(r.App),
		enc.EncodeString(r.Message), enc.EncodeString(r.Caller), enc.EncodeInt(r.Life))
	if err != nil {
		// Every field of a record can be encoded.
		panic("ledger: a record cannot be encoded: " + err.Error())
	}
	return buf.Bytes()
}

func (r *Record) replySize() int { return len(r.Value) + len(r.App) + len(r.Message) }

// LimitReply drops a reply of more than so many bytes.
func (r *Record) LimitReply(bytes int) {
	if r.replySize() > bytes {
		r.DropReply()
	}
}

// DropReply leaves only the fact that the call has run, unless the reply is empty anyway.
func (r *Record) DropReply() {
	if r.replySize() > 0 {
		r.State, r.Encoding, r.Value = NotStored, 0, nil
		r.Code, r.Flags, r.App, r.Message = 0, 0, "", ""
	}
}

// MarkForProgram notes that the method ran for a program or an operator, with their rights.
func (r *Record) MarkForProgram() { r.Flags |= flagForProgram }

// HasProgramsReply reports whether r was marked, and its reply is not empty.
func (r *Record) HasProgramsReply() bool {
	return r.Flags&flagForProgram != 0 && r.replySize() > 0
}

// Describe returns what a Ledger knows of the record of a key.
func (r *Record) Describe(key string) Stored {
	s := Stored{Key: key, Seq: r.Seq}
	if r.replySize() > actor.IdempotentSmallBytes {
		s.Large = r.replySize()
	}
	return s
}

// shortBytes is the size of the hashes in a short record. They only detect a key that is reused by
// mistake.
const shortBytes = 8

// shortRecord returns the record for a hashed key. It has no number, time, method or large reply.
func (r Record) shortRecord() Record {
	call := sha256.Sum256(append([]byte(r.Method), r.Arg...))
	r.Seq, r.At, r.Life, r.Method, r.Arg = 0, 0, 0, "", call[:shortBytes]
	if r.Caller != "" {
		user := sha256.Sum256([]byte(r.Caller))
		r.Caller = string(user[:shortBytes])
	}
	r.LimitReply(actor.IdempotentSmallBytes)
	return r
}

// Compare reports whether a call, given as its full record, has the user and the method and
// argument of the call that r records.
func (r *Record) Compare(call Record) (sameUser, sameCall bool) {
	if len(r.Arg) == shortBytes {
		call = call.shortRecord()
	}
	return r.Caller == call.Caller, r.Method == call.Method && bytes.Equal(r.Arg, call.Arg)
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

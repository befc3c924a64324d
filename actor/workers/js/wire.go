package js

import (
	"bytes"
	"errors"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/js/internal/value"
)

// JavaScript calls JavaScript with an argument that is a byte string: a mark, one byte for the kind
// of the call, and its content. The result is a byte string too: whether the handler has thrown,
// and the content. So all values and exceptions cross, however the encoding of calls treats them.
// Nodes of different versions exchange these: add kinds, and change none.

// mark begins the argument. No msgpack and no UTF-8 begins with its first byte.
const mark = "\xc1js"

// The kinds of calls.
const (
	// callMethod has the list of the arguments, and the result, as values. The call has the
	// method's name.
	callMethod = 'm'
	// callNamed is callMethod for a name that a call cannot have. The name comes first in the list.
	// A list of names in its place reads a nested member, or calls it if a list of arguments follows.
	callNamed = 'n'
	// callFetch has a request and its response, and callPull a piece of that: see fetch_object.go.
	callFetch = 'f'
	callPull  = 's'
	// callUpload is callFetch for a request whose body follows: see fetch_upload.go.
	callUpload = 'u'
	// callPayload is callMethod or callNamed for arguments that have bodies: see payload.go.
	callPayload = 'b'
	// callWithStubs is callPayload for arguments that have stubs, and callStub is the call of a
	// stub of the object: see session_object.go.
	callWithStubs = 'c'
	callStub      = 'x'
	// callWithStreams is callPayload or callWithStubs for arguments whose streams follow: see
	// payload_flow.go.
	callWithStreams = 'w'
)

// The first byte of a result.
const (
	returned = 'r'
	threw    = 't' // the content is a value
	// returnedPayload answers any kind of a method's call with a result that has bodies or stubs.
	returnedPayload = 'b'
)

// maxCall bounds the content of a call, and of its result.
const maxCall = 30 << 20

// encodeContent encodes what crosses for a kind of call. Kinds other than those of methods have
// plain lists.
func encodeContent(kind byte, content any) ([]byte, error) {
	if kind == callMethod || kind == callNamed {
		return value.Encode(content)
	}
	return msgpack.Marshal(content)
}

func decodeContent(kind byte, b []byte) (content any, _ error) {
	if kind == callMethod || kind == callNamed {
		return value.Decode(b)
	}
	// The library trusts the lengths and depths in its input.
	if err := actor.Unmarshal(b, new(actor.Raw)); err != nil {
		return nil, err
	}
	err := msgpack.Unmarshal(b, &content)
	return content, err
}

// wrap returns head, content and tail as one byte string in msgpack.
func wrap(head string, content []byte, tail ...byte) []byte {
	n := len(head) + len(content) + len(tail)
	b := append(make([]byte, 0, 5+n), 0xc6, byte(n>>24), byte(n>>16), byte(n>>8), byte(n))
	return append(append(append(b, head...), content...), tail...)
}

// unwrap undoes wrap for a head of prefix and one more byte, which it returns. b must be one value.
func unwrap(b []byte, prefix string) (last byte, content []byte, ok bool) {
	if len(b) < 5 || b[0] != 0xc6 {
		return 0, nil, false
	}
	rest, ok := bytes.CutPrefix(b[5:], []byte(prefix))
	if !ok || len(rest) == 0 {
		return 0, nil, false
	}
	return rest[0], rest[1:], true
}

var errResult = errors.New("the class has not answered as a JavaScript class does")

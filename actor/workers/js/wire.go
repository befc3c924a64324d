package js

import (
	"bytes"
	"encoding/binary"
	"errors"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/codec"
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
	// callSocket is an event of a facet's WebSocket, within one process: see facet_socket.go.
	callSocket = 'k'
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
	return appendContent(nil, kind, content)
}

func appendContent(b []byte, kind byte, content any) ([]byte, error) {
	if kind == callMethod || kind == callNamed {
		return value.Append(b, content)
	}

	buf, e := bytes.NewBuffer(b), msgpack.GetEncoder()
	defer msgpack.PutEncoder(e)
	e.Reset(buf)
	if err := e.Encode(content); err != nil {
		return nil, err
	}
	return buf.Bytes(), nil
}

func decodeContent(kind byte, b []byte) (content any, _ error) {
	if kind == callMethod || kind == callNamed {
		return value.Decode(b)
	}
	// The library trusts the lengths and depths in its input.
	if err := actor.Unmarshal(b, new(codec.SharedRaw)); err != nil {
		return nil, err
	}
	err := msgpack.Unmarshal(b, &content)
	return content, err
}

// wrap returns head, content and tail as one byte string in msgpack.
func wrap(head string, content []byte, tail ...byte) []byte {
	b := beginWrap(head, len(content)+len(tail))
	return endWrap(append(append(b, content...), tail...))
}

// wrapContent is wrap for content that it encodes in place. It refuses more than maxCall bytes.
func wrapContent(head string, kind byte, content any) ([]byte, error) {
	b, err := appendContent(beginWrap(head, usualContent), kind, content)
	switch {
	case err != nil:
		return nil, err
	case len(b)-wrapSize-len(head) > maxCall:
		return nil, errCallSize
	}
	return endWrap(b), nil
}

const (
	wrapSize     = 5  // of a byte string's header: its code, and four bytes of length
	usualContent = 48 // most arguments and results are smaller
)

func beginWrap(head string, room int) []byte {
	b := append(make([]byte, 0, wrapSize+len(head)+room), 0xc6, 0, 0, 0, 0)
	return append(b, head...)
}

func endWrap(b []byte) []byte {
	binary.BigEndian.PutUint32(b[1:], uint32(len(b)-wrapSize))
	return b
}

// unwrap undoes wrap for a head of prefix and one more byte, which it returns. b must be one value.
func unwrap(b []byte, prefix string) (last byte, content []byte, ok bool) {
	if len(b) < wrapSize || b[0] != 0xc6 {
		return 0, nil, false
	}
	rest, ok := bytes.CutPrefix(b[wrapSize:], []byte(prefix))
	if !ok || len(rest) == 0 {
		return 0, nil, false
	}
	return rest[0], rest[1:], true
}

var errResult = errors.New("the class has not answered as a JavaScript class does")

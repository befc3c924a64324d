package transport

import (
	"cmp"
	"math"
	"strings"

	"github.com/ringfence/ringfence/ring"
)

// Limits of fields in bodies, in bytes.
const (
	MaxClass   = 64
	MaxKey     = 1024
	MaxMethod  = 128
	MaxText    = 64 << 10
	MaxChain   = 64
	MaxCaller  = 256 // for each of a Principal's fields
	maxChainID = MaxClass + 1 + MaxKey
)

// AppendHello appends the body of a Hello.
func AppendHello(b []byte, h *Hello) []byte {
	b = appendArray(b, 7)
	b = appendUint(b, uint64(h.MinVersion))
	b = appendUint(b, uint64(h.MaxVersion))
	b = appendUint(b, uint64(h.Purpose))
	b = appendBytes(b, h.Cluster[:])
	b = appendUint(b, uint64(h.Node))
	b = appendUint(b, uint64(h.Boot))
	return appendUint(b, uint64(h.WantNode))
}

// DecodeHello reads the body of a Hello.
func DecodeHello(b []byte, h *Hello) error {
	r := read("hello", b)
	h.MinVersion = uint8(r.uint("lowest version", math.MaxUint8))
	h.MaxVersion = uint8(r.uint("highest version", math.MaxUint8))
	h.Purpose = Purpose(r.uint("purpose", math.MaxUint8))
	h.Cluster = r.cluster()
	h.Node = ring.NodeID(r.uint("node", math.MaxUint64))
	h.Boot = ring.BootID(r.uint("boot", math.MaxUint64))
	h.WantNode = ring.NodeID(r.uint("wanted node", math.MaxUint64))
	return r.end()
}

func (r *reader) cluster() (c ring.ClusterID) {
	if r.left == 0 { // like any missing field, it reads as zero
		return c
	}
	v := r.bytes("cluster", len(c))
	if len(v) != len(c) {
		r.fail("invalid cluster ID of %d bytes", len(v))
	}
	copy(c[:], v)
	return c
}

// AppendHelloReply appends the body of a HelloReply.
func AppendHelloReply(b []byte, h *HelloReply) []byte {
	b = appendArray(b, 6)
	b = appendUint(b, uint64(h.Version))
	b = appendBytes(b, h.Cluster[:])
	b = appendUint(b, uint64(h.Node))
	b = appendUint(b, uint64(h.Boot))
	return appendUint(appendString(b, h.Error), uint64(h.Code))
}

// DecodeHelloReply reads the body of a HelloReply.
func DecodeHelloReply(b []byte, h *HelloReply) error {
	r := read("hello reply", b)
	h.Version = uint8(r.uint("version", math.MaxUint8))
	h.Cluster = r.cluster()
	h.Node = ring.NodeID(r.uint("node", math.MaxUint64))
	h.Boot = ring.BootID(r.uint("boot", math.MaxUint64))
	h.Error = r.string("error", MaxText)
	h.Code = Code(r.uint("code", math.MaxUint8))
	return r.end()
}

// AppendCall appends the body of a Call.
func AppendCall(b []byte, c *Call) []byte {
	fields := 10
	anonymous := uint64(0)
	if c.Caller != nil && *c.Caller == (Principal{}) {
		anonymous = 1
	}
	switch {
	case c.AgeSeconds > 0:
		fields = 21
	case c.InSeries:
		fields = 20
	case len(c.Trace) > 0:
		fields = 19
	case c.NoRetry:
		fields = 18
	case c.Cause != 0:
		fields = 17
	case anonymous != 0:
		fields = 16
	case c.SentMillis > 0:
		fields = 15
	case c.Caller != nil:
		fields = 14
	case c.Repeated:
		fields = 12
	case c.Waiting > 0:
		fields = 11
	}
	b = appendArray(b, fields)
	b = appendString(b, c.Class)
	b = appendString(b, c.Key)
	b = appendString(b, c.Method)
	b = appendUint(b, uint64(c.Encoding))
	b = appendBytes(b, c.Arg)
	b = appendUint(b, c.TimeoutMillis)
	b = appendUint(b, c.Stream)
	b = appendUint(b, c.Generation)
	b = appendArray(b, len(c.Chain))
	for _, s := range c.Chain {
		b = appendString(b, s)
	}
	b = appendString(b, c.Idempotent)
	if fields > 10 {
		b = appendUint(b, c.Waiting)
	}
	if fields > 11 {
		repeated := uint64(0)
		if c.Repeated {
			repeated = 1
		}
		b = appendUint(b, repeated)
	}
	if fields < 15 {
		return appendCaller(b, c.Caller)
	}
	b = appendUint(appendCaller(b, cmp.Or(c.Caller, &Principal{})), c.SentMillis)
	if fields > 15 {
		b = appendUint(b, anonymous)
	}
	if fields > 16 {
		b = appendUint(b, uint64(c.Cause))
	}
	if c.NoRetry {
		b = appendUint(b, 1)
	} else if fields > 18 {
		b = appendUint(b, 0)
	}
	if fields > 18 {
		b = appendBytes(b, c.Trace)
	}
	if c.InSeries {
		b = appendUint(b, 1)
	} else if fields > 20 {
		b = appendUint(b, 0)
	}
	if fields > 20 {
		b = appendUint(b, uint64(c.AgeSeconds))
	}
	return b
}

// appendCaller appends the two fields of a caller, or nothing if there is none.
func appendCaller(b []byte, p *Principal) []byte {
	if p == nil {
		return b
	}
	return appendString(appendString(b, p.Role), p.Name)
}

func (r *reader) caller() *Principal {
	if r.left == 0 {
		return nil
	}
	role, name := r.string("caller's role", MaxCaller), r.string("caller's name", MaxCaller)
	if role == "" && name == "" {
		return nil
	}
	return &Principal{role, name}
}

// DecodeCall reads the body of a Call. Arg aliases b. If c already has the same class or method,
// DecodeCall keeps that string.
func DecodeCall(b []byte, c *Call) error {
	r := read("call", b)
	c.Class = r.stringLike(c.Class, "class", MaxClass)
	c.Key = r.string("key", MaxKey)
	c.Method = r.stringLike(c.Method, "method", MaxMethod)
	c.Encoding = Encoding(r.uint("encoding", uint64(EncodingJSON)))
	c.Arg = r.bytes("argument", MaxCallBody)
	c.TimeoutMillis = r.uint("timeout", math.MaxInt64/1_000_000)
	c.Stream = r.uint("stream", math.MaxUint64)
	c.Generation = r.uint("generation", math.MaxUint64)
	c.Chain = r.strings("chain", MaxChain, maxChainID)
	c.Idempotent = r.string("idempotency key", MaxKey)
	c.Waiting = r.uint("number of waiting objects", MaxChain)
	c.Repeated = r.uint("repeated", math.MaxUint8) != 0
	c.Caller = r.caller()
	c.SentMillis = r.uint("time of sending", math.MaxInt64/1_000_000)
	if r.uint("anonymous user", math.MaxUint8) != 0 && c.Caller == nil {
		c.Caller = new(Principal)
	}
	c.Cause = uint32(r.uint("cause", math.MaxUint32))
	c.NoRetry = r.uint("no retry", math.MaxUint8) != 0
	c.Trace = r.bytes("trace context", MaxText)
	c.InSeries = r.uint("in a series", math.MaxUint8) != 0
	c.AgeSeconds = uint32(r.uint("age", math.MaxUint32))
	return r.end()
}

// AppendReply appends the body of a Reply.
func AppendReply(b []byte, p *Reply) []byte {
	b = appendArray(b, 10+int(min(p.RetryMillis, 1)))
	b = appendUint(b, uint64(p.Code))
	b = appendUint(b, uint64(p.Outcome))
	b = appendUint(b, uint64(p.Flags))
	b = appendUint(b, uint64(p.Encoding))
	b = appendBytes(b, p.Result)
	b = appendString(b, p.App)
	b = appendString(b, p.Message)
	b = appendUint(b, uint64(p.Epoch))
	b = appendUint(b, p.Token)
	b = appendUint(b, uint64(p.Hint))
	if p.RetryMillis > 0 {
		b = appendUint(b, uint64(p.RetryMillis))
	}
	return b
}

// DecodeReply reads the body of a Reply. Result aliases b.
func DecodeReply(b []byte, p *Reply) error {
	r := read("reply", b)
	p.Code = uint16(r.uint("code", math.MaxUint16))
	p.Outcome = uint8(r.uint("outcome", math.MaxUint8))
	p.Flags = uint8(r.uint("flags", math.MaxUint8))
	p.Encoding = Encoding(r.uint("encoding", uint64(EncodingJSON)))
	p.Result = r.bytes("result", MaxCallBody)
	p.App = r.string("application code", MaxText)
	p.Message = r.string("message", MaxText)
	p.Epoch = ring.Epoch(r.uint("epoch", math.MaxUint64))
	p.Token = r.uint("token", math.MaxUint64)
	p.Hint = ring.NodeID(r.uint("hint", math.MaxUint64))
	p.RetryMillis = uint32(r.uint("time until a retry", math.MaxUint32))
	return r.end()
}

// AppendRequest appends the body of a Request.
func AppendRequest(b []byte, q *Request) []byte {
	fields := 2
	switch {
	case q.PatienceMillis > 0:
		fields = 5
	case q.Caller != nil:
		fields = 4
	}
	b = appendBytes(appendString(appendArray(b, fields), q.Name), q.Body)
	if fields > 4 {
		return appendUint(appendCaller(b, cmp.Or(q.Caller, &Principal{})), q.PatienceMillis)
	}
	return appendCaller(b, q.Caller)
}

// DecodeRequest reads the body of a Request. Body aliases b.
func DecodeRequest(b []byte, q *Request) error {
	r := read("request", b)
	q.Name = r.string("name", MaxMethod)
	q.Body = r.bytes("body", MaxCallBody)
	q.Caller = r.caller()
	q.PatienceMillis = r.uint("patience", math.MaxInt64/1_000_000)
	return r.end()
}

// AppendResponse appends the body of a Response.
func AppendResponse(b []byte, p *Response) []byte {
	return appendUint(appendBytes(appendString(appendArray(b, 3), p.Error), p.Body), uint64(p.Code))
}

// DecodeResponse reads the body of a Response. Body aliases b.
func DecodeResponse(b []byte, p *Response) error {
	r := read("response", b)
	p.Error = r.string("error", MaxText)
	p.Body = r.bytes("body", MaxCallBody)
	p.Code = Code(r.uint("code", math.MaxUint8))
	return r.end()
}

// AppendError appends the body of an ErrorBody.
func AppendError(b []byte, e *ErrorBody) []byte {
	return appendString(appendArray(b, 1), e.Message)
}

// DecodeError reads the body of an ErrorBody.
func DecodeError(b []byte, e *ErrorBody) error {
	r := read("error", b)
	e.Message = r.string("message", MaxText)
	return r.end()
}

// Clip truncates s so that it fits into MaxText bytes.
func Clip(s string) string {
	const limit = MaxText - 16
	if len(s) <= limit {
		return s
	}
	return strings.ToValidUTF8(s[:limit], "") + "…" // the cut may split a rune
}

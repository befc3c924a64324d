package tracing

import (
	"context"
	"encoding/hex"
	"strings"
)

// Context names a span of a trace. It never changes once it is shared. A nil *Context stands for
// no trace, and all methods accept it.
type Context struct {
	TraceID [16]byte
	SpanID  [8]byte
	Sampled bool
	State   string // the header tracestate, or see WithEmailChain
	// Deferrals counts the calls of Defer that have led here. Headers do not carry it.
	Deferrals uint8
}

const (
	maxState    = 512 // bytes of tracestate that the standard asks to pass on
	parentSize  = 55  // bytes of a traceparent of version 00
	encodedSize = 16 + 8 + 1
)

// Key is the context key for a *Context.
type Key struct{}

// With returns a context that carries c. A nil c hides the trace of ctx.
func With(ctx context.Context, c *Context) context.Context {
	if old, _ := ctx.Value(Key{}).(*Context); old == c {
		return ctx
	}
	return context.WithValue(ctx, Key{}, c)
}

// From returns the parent for work that is done with ctx, or nil.
func From(ctx context.Context) *Context {
	c, _ := ctx.Value(Key{}).(*Context)
	if t := installed.Load(); t != nil {
		return (*t).FindParent(ctx, c)
	}
	return c
}

// Parse reads the values of the two headers. It returns nil if traceparent is invalid.
func Parse(traceparent, tracestate string) *Context {
	s := strings.Trim(traceparent, " \t")
	if len(s) < parentSize || s[2] != '-' || s[35] != '-' || s[52] != '-' || s[:2] == "ff" {
		return nil
	}
	if len(s) > parentSize && (s[:2] == "00" || s[parentSize] != '-') {
		return nil // only later versions may have more fields
	}
	c := &Context{State: cleanState(tracestate)}
	var version, flags [1]byte
	if !decodeHex(version[:], s[:2]) || !decodeHex(c.TraceID[:], s[3:35]) ||
		!decodeHex(c.SpanID[:], s[36:52]) || !decodeHex(flags[:], s[53:55]) || !c.isValid() {
		return nil
	}
	c.Sampled = flags[0]&1 != 0
	return c
}

func (c *Context) isValid() bool { return c.TraceID != [16]byte{} && c.SpanID != [8]byte{} }

func decodeHex(to []byte, s string) bool {
	_, err := hex.Decode(to, []byte(s))
	return err == nil && s == strings.ToLower(s)
}

// cleanState returns the whole entries of s that fit into maxState. It drops a value that no header
// may have, which would fail every outgoing request of the trace.
func cleanState(s string) string {
	if len(s) > maxState {
		s = strings.Clone(s[:max(0, strings.LastIndexByte(s[:maxState+1], ','))])
	}
	if strings.ContainsFunc(s, func(r rune) bool { return r < ' ' && r != '\t' || r > '~' }) {
		return ""
	}
	return s
}

// FromHeader returns the context in an http.Header, or nil.
func FromHeader(h map[string][]string) *Context {
	parents := h["Traceparent"]
	if len(parents) != 1 {
		return nil
	}

	c := Parse(parents[0], strings.Join(h["Tracestate"], ","))
	if c.EmailChain() != "" {
		c.State = ""
	}
	return c
}

// SetHeader puts c into an http.Header.
func (c *Context) SetHeader(h map[string][]string) {
	hasChain := c.EmailChain() != ""
	if c == nil || hasChain && !Enabled() { // without a Tracer, the trace is only for the chain
		return
	}
	h["Traceparent"] = []string{c.Traceparent()}
	delete(h, "Tracestate")
	if c.State != "" && !hasChain {
		h["Tracestate"] = []string{c.State}
	}
}

// Traceparent returns the value of the header traceparent, or "".
func (c *Context) Traceparent() string {
	if c == nil {
		return ""
	}
	flags := "-00"
	if c.Sampled {
		flags = "-01"
	}
	return "00-" + c.ID() + "-" + hex.EncodeToString(c.SpanID[:]) + flags
}

// ID returns the ID of the trace as logs show it, or "".
func (c *Context) ID() string {
	if c == nil {
		return ""
	}
	return hex.EncodeToString(c.TraceID[:])
}

// Encode returns the form of c for the wire and for records, or nil.
func (c *Context) Encode() []byte {
	if c == nil {
		return nil
	}
	b := make([]byte, encodedSize, encodedSize+len(c.State))
	copy(b, c.TraceID[:])
	copy(b[16:], c.SpanID[:])
	b[24] = c.Deferrals << 1
	if c.Sampled {
		b[24] |= 1
	}
	return append(b, c.State...)
}

// Decode reads what Encode returns. It returns nil for anything else: a damaged context must not
// fail the work that carries it.
func Decode(b []byte) *Context {
	if len(b) < encodedSize {
		return nil
	}
	c := &Context{TraceID: [16]byte(b), SpanID: [8]byte(b[16:]), Sampled: b[24]&1 != 0,
		State: cleanState(string(b[encodedSize:])), Deferrals: b[24] >> 1}
	if !c.isValid() {
		return nil
	}
	return c
}

package tracing

import "strings"

// emailPrefix begins a State that holds the chain of an automatic email, with which the Workers'
// runtime ends mail loops. A context travels with calls, messages and runs, so the chain reaches
// whichever code sends the next email.
//
// Headers never carry such a State. Otherwise a visitor could suppress the email that a request
// sends. It is no valid tracestate, so OpenTelemetry's parser drops it too.
const emailPrefix = "Email:"

// waitingMark may follow the chain in such a State.
const waitingMark = "!"

// UnpromptedEmail is the chain of an automatic email that answers no other, such as a newsletter.
// It is no part of a loop, so work for it may be combined with work that has no chain.
const UnpromptedEmail = "AUTO"

// WithEmailChain returns a copy of c with a chain instead of its State. If c is nil, it begins a
// trace that is not sampled. An empty chain only removes that of c, and otherwise returns c itself.
func (c *Context) WithEmailChain(chain string) *Context {
	if chain == "" && c.EmailChain() == "" {
		return c
	}

	next := Context{TraceID: drawTraceID(), SpanID: drawSpanID()}
	if c != nil {
		next = *c
	}
	next.State = ""
	if chain != "" {
		next.State = emailPrefix + chain
	}
	return &next
}

// EmailChain returns the argument of WithEmailChain, or "".
func (c *Context) EmailChain() string {
	if c == nil || !strings.HasPrefix(c.State, emailPrefix) {
		return ""
	}
	return strings.TrimSuffix(c.State[len(emailPrefix):], waitingMark)
}

// WithWaitingEmail returns a copy of c, which must have a chain, for code whose failure would lose
// an incoming message. Defer removes the mark, because no message waits for later work.
func (c *Context) WithWaitingEmail() *Context {
	return c.WithEmailChain(c.EmailChain() + waitingMark)
}

// HasWaitingEmail reports whether c has the mark of WithWaitingEmail.
func (c *Context) HasWaitingEmail() bool {
	return c.EmailChain() != "" && strings.HasSuffix(c.State, waitingMark)
}

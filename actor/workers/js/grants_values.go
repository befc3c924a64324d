package js

import (
	"errors"
	"math"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/grant"
	"github.com/ringfence/ringfence/actor/workers/js/internal/value"
)

// This file checks the values, bodies, exceptions and results that loaded code sends.

const (
	// maxParts bounds the bodies in one value, and its stubs. The receiver pays for each.
	maxParts = 1024
	itemCost = 16 // of an item of a decoded value in Go
)

var (
	errMalformed = errors.New("it is malformed")
	errParts     = errors.New("it has more than 1,024 streams, or as many functions and stubs")
)

func refuseValue(why error) error {
	return engine.Throw("DataCloneError", "cannot send the value from a loaded Worker: %v", why)
}

// readData returns the msgpack of a tree that has only data.
func (c *guestCall) readData(tree any) ([]byte, error) {
	v, err := grant.ReadValue(tree)
	if err != nil {
		return nil, refuseValue(err)
	}
	c.weight += v.Items * itemCost
	return v.Bytes, nil
}

// readValue returns the arguments or the result of a call as trusted code may receive them.
func (c *guestCall) readValue(from *instance, tree any) (any, error) {
	if !isPayload(tree) {
		return c.readData(tree)
	}
	checked, err := c.readPayload(from, tree.([]any))
	if err != nil {
		return nil, refuseValue(err)
	}
	return checked, nil
}

func (c *guestCall) readPayload(from *instance, a engine.Args) ([]any, error) {
	v, err := grant.ReadPayload(a.Any(1))
	if err != nil {
		return nil, err
	}
	var sending any
	if a.Any(4) != nil {
		sending = float64(a.Int(4))
	}
	opened, err := c.seal.OpenValue(v.Bytes, sending != nil, from.guest.visitor)
	if err != nil {
		return nil, err
	}

	list := a.List(2)
	if len(list) > maxParts {
		return nil, errParts
	}
	bodies := make([]any, len(list))
	for i := range list {
		b := list.List(i)
		if !c.claimBody(b.Any(0)) || !isNumberOrNil(b.Any(1)) {
			return nil, errMalformed
		}
		bodies[i] = []any{b.Any(0), b.Any(1), declaredLength(b.Any(2))}
	}

	targets, ok := from.guest.takeSending(a.Int(4))
	if !ok {
		return nil, errMalformed
	}
	c.weight += v.Items*itemCost + targets*stubSize + len(bodies)*streamCost
	return []any{payloadKind, opened, bodies, float64(a.Int(3)), sending}, nil
}

// withdraw releases the stubs and bodies of the payloads among the arguments of a refused call.
func (c *guestCall) withdraw(args engine.Args) {
	for _, tree := range args {
		c.withdrawFrom(c.step.in, tree)
	}
}

func (c *guestCall) withdrawFrom(in *instance, tree any) {
	if !isPayload(tree) {
		return
	}
	a := engine.Args(tree.([]any))
	for _, b := range readBodies(a.List(2)) {
		if number, ok := b.body.(float64); ok {
			c.iso.body(int(number)).close()
		}
	}
	in.withdrawStubs(&payload{sending: a.Int(4)})
}

// claimBody reports whether content is a body that may be sent. An inlet has only one consumer.
func (c *guestCall) claimBody(content any) bool {
	switch content := content.(type) {
	case nil, string, []byte:
		return true
	case float64:
		l := c.iso.body(int(content)) // without it, the function has a better error
		return l == nil || l.coding == "" && !l.reading.Load() && !l.passed.Swap(true)
	}
	return false
}

// isNumberOrNil reports whether v is nil, or a number that JavaScript may choose: see newNumber.
func isNumberOrNil(v any) bool {
	n, ok := v.(float64)
	return v == nil || ok && n >= 0 && n <= 1<<53 && n == math.Trunc(n)
}

// declaredLength returns the length of a body, or -1.
func declaredLength(v any) float64 {
	if n, ok := v.(float64); ok && isNumberOrNil(n) {
		return n
	}
	return -1
}

// isNewInlet reports whether JavaScript may give a number to a new inlet.
func (c *guestCall) isNewInlet(number int) bool {
	_, exists := c.iso.inlets.Load(number)
	return number > 0 && !exists
}

func (c *guestCall) openInlet() (any, error) {
	c.args = engine.Args{declaredLength(c.args.Any(0))}
	return c.run()
}

func (c *guestCall) readInlet() (any, error) {
	l := c.iso.body(c.args.Int(1))
	if l != nil && (l.coding != "" || l.reading.Load() || l.passed.Load()) {
		return nil, c.invalid()
	}
	return c.run()
}

// writePipe drops a chunk for which the pipe has not asked. A pipe never refuses a small one.
func (c *guestCall) writePipe() (any, error) {
	if p := c.iso.pipe(c.args.Int(0)); p != nil && !p.starves() {
		return false, nil
	}
	return c.run()
}

func (c *guestCall) endPipe() (any, error) {
	if len(c.args) != 1 {
		c.args = append(engine.Args{c.args.Any(0)}, c.guest.readThrown(c.args, 1)...)
	}
	return c.run()
}

// The kinds of results of handlers.
const (
	noResult = iota // or a boolean
	valueResult
	responseResult
)

func resultOf(handler string) int {
	switch handler {
	case "method", "methodWithStubs", "stubEvent":
		return valueResult
	case "request", "fetch":
		return responseResult
	}
	return noResult
}

// done settles a wait. If the result cannot be sent, the caller gets an exception instead.
func (c *guestCall) done() (any, error) {
	a := c.args
	w := c.iso.waits[a.Int(0)]
	if w == nil {
		return nil, nil
	} else if !a.Bool(1) {
		c.args = append(engine.Args{a.Any(0), false}, w.awaited.in.guest.readThrown(a, 2)...)
		return c.run()
	}

	var result any
	var err error
	switch resultOf(w.awaited.handler) {
	case valueResult:
		result, err = c.readValue(w.awaited.in, a.Any(2))
	case responseResult:
		result, err = c.readResponse(w.awaited.in, a.List(2))
	default:
		if yes, ok := a.Any(2).(bool); ok {
			result = yes
		}
	}

	c.args = engine.Args{a.Any(0), true, result}
	if err != nil {
		c.withdrawFrom(w.awaited.in, a.Any(2))
		failure := engine.Args(failureOf(err))
		name, message := failure.Text(0), failure.Text(1)
		c.args = engine.Args{a.Any(0), false, value.EncodeError(name, message), name, message}
	}
	return c.run()
}

// readResponse returns the result of a fetch handler: see answer.
func (c *guestCall) readResponse(from *instance, a engine.Args) (any, error) {
	head := grant.Response{Status: a.Int(0), StatusText: a.Text(1), Lines: a.Text(2)}
	body, rest, socket := a.Any(3), a.Any(4), a.Any(6)
	_, isInlet := body.(float64)

	err := head.Check(socket != nil)
	if err == nil && (!isNumberOrNil(rest) || !isNumberOrNil(socket) || isInlet && rest == nil ||
		!c.claimBody(body) || socket != nil && !handOutLink(from, a.Int(6))) {
		err = errMalformed
	}
	if err != nil {
		return nil, engine.Throw("TypeError", "cannot send the response of a loaded Worker: %v",
			err)
	}
	return []any{float64(head.Status), head.StatusText, head.Lines, body, rest, a.Bool(5), socket,
		float64(a.Int(7)), declaredLength(a.Any(8))}, nil
}

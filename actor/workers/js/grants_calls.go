package js

import (
	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/grant"
)

// This file checks the calls of loaded code to services, objects and stubs.

// maxExportName bounds the name of an entrypoint of ctx.exports, which traces show.
const maxExportName = 256

var errNotGranted = engine.Throw("Error", "cannot use the stub: %v", grant.ErrNotGranted)

// addressService leaves a sealed address as it is. Nothing else has one.
func (c *guestCall) addressService() (any, error) {
	name := c.args.Text(0)
	if isOwnEntrypoint(name) {
		return nil, errLoadedTransfer
	} else if _, err := c.seal.OpenService(name); err != nil {
		return nil, errNotGranted
	}
	return name, nil
}

// findService returns the name for openService of one that loaded code has given.
func (c *guestCall) findService(name string) (string, error) {
	if isOwnEntrypoint(name) {
		if b, _, _ := findService(c.iso.version.Program, name); len(b.Export) > maxExportName {
			return "", c.invalid()
		}
		return name, nil
	}
	address, err := c.seal.OpenService(name)
	if err != nil {
		return "", errNotGranted
	}
	return address, nil
}

// findObject returns the object whose class and key are the arguments after the first.
func (c *guestCall) findObject() (grant.Object, error) {
	class, key := c.args.Text(1), c.args.Text(2)
	if class == facetClass && c.step.in.object != nil { // the key counts only in its own table
		return grant.Object{Class: class, Key: key}, nil
	}
	o, err := c.seal.OpenObject(class, key)
	if err != nil {
		return o, errNotGranted
	}
	return o, nil
}

// callMethod lets through the kinds of calls that a stub makes. The others are the runtime's own,
// and would let the code choose the secret of a stream or a stub. A call must also have its
// method's true name, which Authorize sees.
func (c *guestCall) callMethod() (_ any, err error) {
	a := c.args
	var to grant.Object
	if a.Text(1) == "" {
		to.Key, err = c.findService(a.Text(2))
	} else {
		to, err = c.findObject()
	}
	if err != nil {
		return nil, err
	}

	method, kind := a.Text(4), a.Text(5)
	c.args = engine.Args{a.Any(0), to.Class, to.Key, a.Any(3), method, kind}
	var content any
	switch {
	case !namesCall(method), to.IsGo != (kind == plainCall):
		err = c.invalid()
	case kind == plainCall && len(a) <= 6:
		return c.run()
	case kind == plainCall:
		content, err = c.readData(a.Any(6))
	case kind == string(callMethod), kind == string(callNamed) && method == "call":
		content, err = c.readValue(c.step.in, a.Any(6))
	default:
		err = c.invalid()
	}
	if err != nil {
		return nil, err
	}
	c.args = append(c.args, content)
	return c.run()
}

// readRequest returns a request for a service or an object: see Sent in runtime/border.d.ts.
func (c *guestCall) readRequest(a engine.Args) ([]any, error) {
	head := grant.Request{Method: a.Text(0), URL: a.Text(1), Lines: a.Text(2), CF: a.Text(4)}
	head, err := head.Clean(c.guest.visitor)
	if err == nil && !c.claimBody(a.Any(3)) {
		err = errMalformed
	}
	if err != nil {
		return nil, engine.Throw("TypeError", "cannot send the request of a loaded Worker: %v", err)
	}
	return []any{head.Method, head.URL, head.Lines, a.Any(3), head.CF}, nil
}

// fetchGranted serves fetchService.
func (c *guestCall) fetchGranted() (any, error) {
	a := c.args
	name, err := c.findService(a.Text(2))
	if err != nil {
		return nil, err
	} else if !c.isNewInlet(a.Int(1)) {
		return nil, c.invalid()
	}
	request, err := c.readRequest(a.List(3))
	if err != nil {
		return nil, err
	}
	c.args = engine.Args{a.Any(0), a.Any(1), name, request, a.Bool(4)}
	return c.run()
}

// fetchObject also serves the upgrades, whose arguments begin in the same way.
func (c *guestCall) fetchObject() (any, error) {
	a := c.args
	to, err := c.findObject()
	if err != nil {
		return nil, err
	} else if to.IsGo {
		return nil, c.invalid()
	}
	request, err := c.readRequest(a.List(3))
	if err != nil {
		return nil, err
	}
	c.args = engine.Args{a.Any(0), to.Class, to.Key, request, a.Any(4), a.Any(5)}
	return c.run()
}

// openSending accepts each number once. A second sending would hide the first from its cleanup.
func (c *guestCall) openSending() (any, error) {
	number, targets := c.args.Int(0), c.args.Int(1)
	if number <= c.lastSending || targets < 1 {
		return nil, c.invalid()
	} else if targets > maxParts {
		return nil, refuseValue(errParts)
	}
	if _, err := c.run(); err != nil {
		return nil, err
	}

	if c.guest.sendings == nil {
		c.guest.sendings = map[int]int{}
	}
	c.lastSending, c.guest.sendings[number] = number, targets
	return nil, nil
}

func (c *guestCall) closeSending() (any, error) {
	delete(c.guest.sendings, c.args.Int(0))
	return c.run()
}

// takeSending returns the targets of a sending, once: it has one receiver. 0 is no sending.
func (g *guest) takeSending(number int) (targets int, ok bool) {
	if targets = g.sendings[number]; targets > 0 {
		g.sendings[number] = 0
	}
	return targets, targets > 0 || number == 0
}

func (c *guestCall) receiveOwn() (any, error) {
	if targets, _ := c.guest.takeSending(c.args.Int(0)); targets != 1 {
		return nil, c.invalid()
	}
	return c.run()
}

// adoptStub gives out each stub once. A second handle would outlive the stub's release.
func (c *guestCall) adoptStub() (any, error) {
	p := c.step.in.lockParty()
	r := p.imports[c.args.Int(0)]
	isNext := r != nil && r.taken == c.args.Int(1)
	if isNext {
		r.taken++
	}
	p.mu.Unlock()

	if !isNext {
		return nil, errStubGone
	}
	return c.run()
}

func (c *guestCall) useStub() (any, error) {
	call, err := c.readValue(c.step.in, c.args.Any(2))
	if err != nil {
		return nil, err
	}
	c.args = engine.Args{c.args.Any(0), c.args.Any(1), call}
	return c.run()
}

func (c *guestCall) takeStubCall() (any, error) {
	call, err := c.run()
	if err != nil {
		return nil, err
	}
	return c.sealAll(call.([]any)), nil
}

// answerStub accepts one answer to a call that has begun. A second would complete the caller's
// operation again.
func (c *guestCall) answerStub() (_ any, err error) {
	a, in := c.args, c.step.in
	p := in.lockParty()
	call := p.served[a.Int(0)]
	isOpen := call != nil && call.running && !call.isAnswered
	p.mu.Unlock()
	if !isOpen {
		return nil, errStubGone
	}

	var answer any
	if !a.Bool(1) {
		answer = c.guest.readBareThrown(a.Any(2))
	} else if answer, err = c.readValue(in, a.Any(2)); err != nil {
		c.withdraw(a)
		return nil, err // JavaScript answers with this exception
	}
	c.args = engine.Args{a.Any(0), a.Bool(1), answer}
	_, err = c.run()
	call.isAnswered = err == nil
	return nil, err
}

package js

import "github.com/ringfence/ringfence/actor/workers/js/engine"

// This file checks the WebSockets of loaded code. The numbers of links are easy to guess, so it may
// name one before that has a far end, or after a response has handed it out.

// openSocket is only for a request. It passes no output gate.
func (c *guestCall) openSocket() (any, error) {
	if c.step.in.request == nil || c.args.List(3).Any(3) != nil {
		return nil, c.invalid()
	}
	return c.fetchObject()
}

func (c *guestCall) dialObject() (any, error) {
	if c.step.in.object == nil || c.args.List(3).Any(3) != nil || !c.isNewInlet(c.args.Int(4)) {
		return nil, c.invalid()
	}
	return c.fetchObject()
}

func (c *guestCall) localSocket() (any, error) {
	if c.step.in.request == nil {
		return nil, c.invalid()
	}
	return c.run()
}

// findLink returns nil unless the code may send to a link, and read from it.
func (c *guestCall) findLink(number int) link {
	l := c.step.in.links[number]
	if remote, ok := l.(*remoteLink); ok {
		if !remote.isConnected.Load() || remote.isHandedOut {
			return nil
		}
		remote.isUsed = true
	}
	return l
}

// handOutLink reports whether a response may name a socket. An object's name is not a link.
func handOutLink(in *instance, number int) bool {
	if in.object != nil {
		return true
	}
	switch l := in.links[number].(type) {
	case *localLink:
		return true
	case *remoteLink:
		l.isHandedOut = l.isConnected.Load() && !l.isUsed
		return l.isHandedOut
	}
	return false
}

func (c *guestCall) readSocket() (any, error) {
	if _, ok := c.findLink(c.args.Int(1)).(interface{ read(operation) }); !ok {
		return nil, c.invalid()
	}
	return c.run()
}

// useLink treats a link that the code may not use as one that has ended.
func (c *guestCall) useLink() (any, error) {
	if c.findLink(c.args.Int(0)) == nil {
		c.args = engine.Args{0.0, c.args.Any(1)}
	}
	return c.run()
}

func (c *guestCall) closeLink() (any, error) {
	if c.findLink(c.args.Int(0)) == nil {
		return nil, nil
	}
	return c.withShortTexts()
}

// retryServer runs once for each time that Go asks. Any other verdict would never be read.
func (c *guestCall) retryServer() (any, error) {
	if c.retried == nil || c.retried != c.args.Int(0) {
		return nil, c.invalid()
	}
	c.retried = nil
	return c.run()
}

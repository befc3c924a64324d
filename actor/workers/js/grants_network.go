package js

import (
	"net/http"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/value"
)

// This file applies globalOutbound. The runtime's network APIs all rest on four functions: fetch,
// dialServer, dialTCP and lookUpHost. JavaScript follows redirects, so each passes here again.

var (
	// It has the text of the original.
	errNoNetwork = engine.Throw("Error", "This worker is not permitted to access the internet via "+
		"global functions like fetch(). It must use capabilities (such as bindings in 'env') to "+
		"talk to the outside world.")
	errOnlyHTTP = engine.Throw("Error", "cannot open a TCP socket or look up a name: the "+
		"globalOutbound of this Worker is a service, which takes only HTTP and WebSockets; "+
		"use fetch")
)

// asOutbound is a last argument of fetchService that JavaScript cannot pass: see serviceFetch.
type asOutbound struct{}

func (c *guestCall) fetch() (any, error) {
	a := c.args
	return c.sendRequest(engine.Args{a.Text(2), a.Text(3), a.Text(4), a.Any(5)}, a.Bool(6))
}

func (c *guestCall) dialServer() (any, error) {
	a := c.args
	header := parseLines(a.Text(3))
	header.Set("Upgrade", "websocket")
	return c.sendRequest(engine.Args{http.MethodGet, a.Text(2), headerLines(header)}, a.Bool(4))
}

// sendRequest runs the call, or else sends its request to the service that replaces the network.
func (c *guestCall) sendRequest(sent engine.Args, keepEncoded bool) (any, error) {
	switch {
	case c.outbound.none:
		return nil, errNoNetwork
	case !c.isNewInlet(c.args.Int(1)):
		return nil, c.invalid()
	}
	request, err := c.readRequest(sent)
	if err != nil {
		return nil, err
	}

	if service := c.outbound.service; service != "" {
		c.inner = c.fetchService
		c.args = engine.Args{c.args.Any(0), c.args.Any(1), service, request, keepEncoded,
			asOutbound{}}
	}
	return c.run()
}

// unwrapOutbound returns the result of a service's fetch as that of the global one.
func unwrapOutbound(result engine.Args) (any, error) {
	if result.Bool(0) {
		return result.Any(1), nil
	}
	name, message := value.DescribeThrown(result.Any(1))
	if !isErrorClass[name] { // JavaScript would make a DOMException
		name, message = "Error", name+": "+message
	}
	return nil, engine.Throw(name, "%s", message)
}

// isErrorClass has the names of errorClasses in runtime/host.js.
var isErrorClass = map[string]bool{"Error": true, "TypeError": true, "RangeError": true,
	"SyntaxError": true, "ReferenceError": true, "URIError": true}

// checkRawNetwork fails unless the code has its owner's network.
func (c *guestCall) checkRawNetwork(host string) error {
	const maxHost = 1 << 10
	switch {
	case c.outbound.none:
		return errNoNetwork
	case c.outbound.service != "":
		return errOnlyHTTP
	case len(host) > maxHost:
		return c.invalid()
	}
	return nil
}

func (c *guestCall) lookUpHost() (any, error) {
	if err := c.checkRawNetwork(c.args.Text(1)); err != nil {
		return nil, err
	}
	return c.run()
}

// dialTCP takes a new number, or that of its own socket whose first dial has not left.
func (c *guestCall) dialTCP() (any, error) {
	if err := c.checkRawNetwork(c.args.Text(2)); err != nil {
		return nil, err
	}
	number := c.args.Int(1)
	c.socket = direction{inlet: number, sends: true, exists: true}

	// While a dial is in progress, isOpen may change between this check and run.
	l, in := c.iso.inlet(number), c.step.in
	in.mu.Lock()
	isRetry := l != nil && l.in == in && l.tcp != nil && !c.guest.busy[c.socket] && !l.isOpen.Load()
	in.mu.Unlock()
	if !isRetry && !c.isNewInlet(number) {
		return nil, c.invalid()
	}
	return c.run()
}

// sendInTurn allows one operation at a time that sends on a socket, or writes an inlet.
func (c *guestCall) sendInTurn() (any, error) {
	c.socket = direction{inlet: c.args.Int(1), sends: true, exists: true}
	return c.run()
}

// readInTurn allows one read at a time. A second read of a WebSocket would block the isolate.
func (c *guestCall) readInTurn() (any, error) {
	c.socket = direction{inlet: c.args.Int(1), exists: true}
	result, err := c.run()
	if err == nil {
		c.guest.expectMessage(c.args.Int(0), c.step.findClientSocket(c.socket.inlet))
	}
	return result, err
}

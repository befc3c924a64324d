package host

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/transport/subscription"
)

// console is the caller of requests to /v1/admin/. Its role is also that of an operator's
// certificate.
var console = actor.Principal{Role: "admin"}

// deployer is the role of a peer whose calls the node lets through only to the stores of its
// Workers, and whose Find only to their classes.
const deployer = "deployer"

// forUser reports whether a user of a gateway began the call chain.
func (c *Call) forUser() bool { return c.Caller != nil && !c.Certified && *c.Caller != console }

// byUser reports whether a user of a gateway makes the call, with no object in between.
func (c *Call) byUser() bool { return len(c.Chain) == 0 && c.forUser() }

// user returns the stored form of the user who began the call chain. It is empty if there is none,
// or if the user is anonymous.
func (c *Call) user() string {
	if !c.forUser() || *c.Caller == (actor.Principal{}) {
		return ""
	}
	return c.Caller.Role + "\x00" + c.Caller.Name
}

// guardInternal refuses a call that actor.Internal forbids. For a user, the method does not exist.
func (h *Host) guardInternal(cl *class, c *Call) *actor.Error {
	switch {
	case len(c.Chain) > 0 || c.Visit != nil || !cl.Internal(c.Method):
		return nil
	case cl.Internal("") && c.Method == subscription.MethodOpen:
		return h.noClass(c)
	case socketHandlers[c.Method] != "": // of sockets from before the class was internal
		return nil
	case c.byUser() && cl.Internal(""):
		return h.noClass(c)
	case c.byUser():
		return h.noMethod(cl, c)
	// A gateway chooses its Caller, and could pass for an operator by naming none or the console.
	case c.FromGateway && cl.Options().Traits.RefusesGateways(c.Method),
		c.Certified && c.Caller.Role != console.Role && c.Caller.Role != deployer:
		return refused(actor.CodeForbidden, c.Object, "cannot call %s.%.100s: it is internal, for "+
			"objects and for certificates with the role admin", cl.Name(), c.Method)
	}
	return nil
}

func (h *Host) reserved(class string) bool {
	return h.opts.Reserved != nil && h.opts.Reserved(class)
}

// noAccess is the error for a call or a message to a reserved class.
func (h *Host) noAccess(c *Call) *actor.Error {
	return refused(actor.CodeForbidden, c.Object, "cannot call class %s: it is the cluster's own, "+
		"and takes no calls, messages or WebSockets", c.Object.Class)
}

// Hides reports whether this program has the method of a call, and the caller is told otherwise.
// Another node would answer the same, so the call must not move the shard there.
func (h *Host) Hides(c *Call) bool {
	cl := h.class(c.Object.Class)
	return cl != nil && (cl.method(c.Method) != nil || cl.socketEvent(c) != nil) &&
		h.guardInternal(cl, c) != nil
}

// noClass and noMethod list what exists, to correct a typing error. A user sees no internal names.
// With Authorize a user sees none at all, because it has not been asked yet.

func (h *Host) noClass(c *Call) *actor.Error {
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(h.classes)), h.reserved)
	if h.family != nil {
		names = append(names, h.family.Options().Family.Names()...)
	}
	has := h.listFor(c, names, func(name string) bool {
		cl := h.classes[name]
		return cl != nil && cl.Internal("")
	})
	return refused(actor.CodeUnknownClass, c.Object,
		"no class %.100q: this node does not know it%s",
		c.Object.Class, prefixed(", it has ", has))
}

func (h *Host) noMethod(cl *class, c *Call) *actor.Error {
	if !c.byUser() {
		return cl.NoMethod(c.Method)
	}
	has := h.listFor(c, slices.Clone(cl.Methods()), cl.Internal)
	return refused(actor.CodeUnknownMethod, c.Object, "no method %.100q: class %s %s", c.Method,
		cl.Name(), cmp.Or(prefixed("has ", has), "does not have it"))
}

func (h *Host) listFor(c *Call, names []string, internal func(string) bool) string {
	if c.byUser() || socketHandlers[c.Method] != "" {
		if h.opts.Authorize != nil {
			return ""
		}
		names = slices.DeleteFunc(names, internal)
	}
	return strings.Join(names, ", ")
}

func prefixed(prefix, text string) string {
	if text == "" {
		return ""
	}
	return prefix + text
}

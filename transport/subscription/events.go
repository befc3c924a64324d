package subscription

import (
	"strconv"

	"github.com/ringfence/ringfence/transport"
)

// The reserved methods, with their argument and result types. A gateway calls them like any other
// method. No Go method can have such a name.
const (
	MethodOpen    = "socket.open"    // Open → Opened
	MethodMessage = "socket.message" // Message → Changed
	MethodClosed  = "socket.close"   // Closed; with the idempotency key Closed.Key
	MethodResumed = "socket.resume"  // Resumed → Changed
)

// MethodCheck asks whether the owner would admit a message of the caller. It has neither argument
// nor result, and is no event.
const MethodCheck = "socket.check"

// Missing is the App of the error for an event that did not run because the owner does not know its
// subscription or its socket. The gateway subscribes again, and then sends the event again.
const Missing = "not subscribed"

// Open is the argument of MethodOpen: a request to open a socket.
type Open struct {
	Subscription uint64              `msgpack:"n"`
	Socket       uint64              `msgpack:"s"`
	Path         string              `msgpack:"p,omitempty"`
	Query        string              `msgpack:"q,omitempty"`
	Header       map[string][]string `msgpack:"h,omitempty"`
	Role         string              `msgpack:"r,omitempty"` // of the caller
	Name         string              `msgpack:"c,omitempty"` // of the caller
	// URL is the whole address.
	URL string `msgpack:"u,omitempty"`
	// Request is the request of a Worker, which only a class in JavaScript reads.
	Request []byte `msgpack:"w,omitempty"`
}

// Opened answers MethodOpen. If Status is not 0, the object refuses the socket with that HTTP
// status and Text.
type Opened struct {
	Status int    `msgpack:"h,omitempty"`
	Text   string `msgpack:"t,omitempty"`
	// Header has the headers for the response that upgrades.
	Header map[string][]string `msgpack:"e,omitempty"`
	// Response answers Open.Request, whether the socket is accepted or not.
	Response []byte `msgpack:"w,omitempty"`
	// Touch asks the gateway to keep the object in memory: see Resumed.Touch.
	Touch bool `msgpack:"k,omitempty"`
	// Wide says that the class is in JavaScript, and takes larger messages.
	Wide bool `msgpack:"l,omitempty"`
	Changed
}

// MessageLimit returns how many bytes a message to the object may have.
func (o *Opened) MessageLimit() int {
	if o.Wide {
		return transport.MaxWideMessage
	}
	return transport.MaxMessage
}

// Changed is a socket's new state after an event. Version is 0 if the event did not change it. A
// part carries the same state. The reply has it too, so that the change survives if the owner dies
// right after the reply.
type Changed struct {
	Version    uint64   `msgpack:"v,omitempty"`
	Tags       []string `msgpack:"g,omitempty"`
	Attachment []byte   `msgpack:"a,omitempty"`
	// Dismissed says that the object has closed the socket.
	Dismissed bool `msgpack:"x,omitempty"`
}

// Message is the argument of MethodMessage.
type Message struct {
	Subscription uint64 `msgpack:"n"`
	Socket       uint64 `msgpack:"s"`
	IsBinary     bool   `msgpack:"b,omitempty"`
	Data         []byte `msgpack:"d"`
	// Stream is the stream that the gateway knew, or 0 for any. An owner with another stream
	// answers Missing. Otherwise a redirected message could run before MethodResumed.
	Stream uint64 `msgpack:"e,omitempty"`
	// Answered repeats Seen.Answered, which takes another connection and may arrive later.
	Answered int64 `msgpack:"t,omitempty"`
}

// Resumed is the argument of MethodResumed.
type Resumed struct {
	Subscription uint64 `msgpack:"n"`
	Socket       uint64 `msgpack:"s"`
	// Touch says that nothing is lost. The call only keeps the object in memory, or wakes it after
	// a move, for sockets that cannot outlive an activation. Tail does not show it.
	Touch bool `msgpack:"k,omitempty"`
}

// Closed is the argument of MethodClosed. It has the socket's last state, because the owner may not
// know the socket any more.
type Closed struct {
	Subscription uint64   `msgpack:"n"`
	Socket       uint64   `msgpack:"s"`
	Code         int      `msgpack:"c"`
	Text         string   `msgpack:"t,omitempty"`
	Tags         []string `msgpack:"g,omitempty"`
	Attachment   []byte   `msgpack:"a,omitempty"`
	// Last says that the gateway has no other socket of the object.
	Last bool `msgpack:"l,omitempty"`
	// Silent says that an owner closes the socket because its gateway is silent.
	Silent bool `msgpack:"o,omitempty"`
	// Opening says that the gateway has never learnt whether the object has accepted the socket.
	Opening bool `msgpack:"u,omitempty"`
	// Drains says that the client still reads. The object ends its last messages with a close.
	Drains bool `msgpack:"d,omitempty"`
}

// Key returns the idempotency key of the call. So the event takes effect once, though both the
// gateway and an owner may report it.
func (c *Closed) Key() string { return ClosedKeys + SocketID(c.Subscription, c.Socket) }

// ClosedKeys begins the idempotency keys of all closed sockets.
const ClosedKeys = "socket.close "

// ClosedKeysOf begins the idempotency keys of the closed sockets of a subscription.
func ClosedKeysOf(subscription uint64) string {
	return ClosedKeys + strconv.FormatUint(subscription, 36) + "-"
}

// SocketID returns the name of a socket for the object's code.
func SocketID(subscription, socket uint64) string {
	return strconv.FormatUint(subscription, 36) + "-" + strconv.FormatUint(socket, 36)
}

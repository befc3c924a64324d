package actor

import (
	"context"
	"reflect"
	"slices"
	"unicode/utf8"

	"github.com/ringfence/ringfence/actor/internal/private"
)

// SocketHandler is implemented by the objects of a class that accepts WebSockets. Callers cannot
// call its methods. Each of them runs as a separate event.
//
// A gateway holds the sockets. They stay open when the object leaves memory, moves to another
// machine, loses its machine, or gets new code.
type SocketHandler interface {
	// Accept accepts or refuses a new socket. If it returns an error, the socket is refused: see
	// [Refuse]. Messages that it sends to the socket arrive before any later ones.
	Accept(ctx context.Context, s *Socket, r *SocketRequest) error
	// Message handles a message. The messages of one socket come in order, one at a time. An error
	// does not affect the socket; the tail command shows it. If Message takes longer than a minute,
	// the socket is closed with code 1012.
	Message(ctx context.Context, s *Socket, m Message) error
	// Closed runs when an accepted socket has ended, whichever side has closed it. It runs at least
	// once, and its writes take effect once. If a gateway and the object's machine die within 3 s
	// of each other, it does not run. So ask [State.Sockets] for the open sockets, and do not store
	// your own list. If a machine dies during Accept, Closed may run even though Accept has had no
	// effect.
	Closed(ctx context.Context, s *Socket, c CloseReason) error
}

// SocketResumer is for classes that want to know when messages to their sockets may be lost.
// Resumed runs for each socket after the object's machine has died, before the socket's next
// message. A planned move loses nothing, and does not call it.
type SocketResumer interface {
	Resumed(ctx context.Context, s *Socket) error
}

// Message is a message of a WebSocket, of up to 1 MiB. It is binary if Binary is not nil.
type Message struct {
	Text   string
	Binary []byte
}

// CloseReason says why a socket has ended. Code is that of the WebSocket protocol: 1006 if the
// connection was lost.
type CloseReason struct {
	Code int
	Text string
}

// SocketRequest is the HTTP request that wants to open a socket.
type SocketRequest struct {
	Path, Query string
	Header      map[string][]string
	Caller      Principal
}

// Limits of sockets.
const (
	maxMessage    = 1 << 20
	maxTags       = 10
	maxTag        = 256
	maxAttachment = 2 << 10
	maxCloseText  = 123 // the protocol has no room for more
)

// Refuse returns the error with which Accept refuses a socket. The browser gets the HTTP status,
// which must be between 400 and 599, and the text. Any other error of Accept becomes status 500
// without a text.
func Refuse(status int, text string) error {
	if status < 400 || status > 599 {
		status = 500
	}
	return &private.Refusal{Status: status, Text: text}
}

// Socket is a WebSocket of the object. Use it only in events of the object, with their context.
// Socket operations take effect when the event has ended and its writes are durable, or before it
// waits outside. If the event panics, they are discarded.
type Socket struct{ socketSlot }

// ID returns the socket's name. It never changes, and no other socket has it.
func (s *Socket) ID() string { return s.backend().ID() }

// Tags returns the socket's tags.
func (s *Socket) Tags() []string {
	tags, _ := s.backend().State()
	return slices.Clone(tags)
}

// SetTags replaces the socket's tags, by which [State.Sockets] and [State.Broadcast] find it. There
// may be 10, each of 1 to 256 bytes. A tag that is given twice counts once.
func (s *Socket) SetTags(ctx context.Context, tags ...string) error {
	var set []string
	for _, tag := range tags {
		if len(tag) == 0 || len(tag) > maxTag || !utf8.ValidString(tag) {
			return inEvent(CodeBadArgument,
				"SetTags: the tag %.40q has %d bytes: want text of 1 to %d", tag, len(tag), maxTag)
		}
		if !slices.Contains(set, tag) {
			set = append(set, tag)
		}
	}
	if len(set) > maxTags {
		return inEvent(CodeBadArgument, "SetTags: %d tags: a socket has at most %d", len(set),
			maxTags)
	}
	_, attachment := s.backend().State()
	return s.backend().Keep(ctx, set, attachment)
}

// Attachment stores the socket's attachment in the variable that into points to. It returns false
// if there is none.
func (s *Socket) Attachment(into any) (bool, error) {
	_, raw := s.backend().State()
	if raw == nil {
		return false, nil
	}
	if err := s.backend().Storage().reads.Decode(s.attachmentKey(), raw, into); err != nil {
		return false, inEvent(CodeBadArgument,
			"the attachment of a socket cannot be stored in a %T: %v", into, err)
	}
	return true, nil
}

// SetAttachment keeps v with the socket, in up to 2 KiB. It stays as long as the socket is open,
// also when the object is not in memory. nil removes it. Like [Storage.Put], it keeps the fields
// that Attachment could not read.
func (s *Socket) SetAttachment(ctx context.Context, v any) error {
	tags, old := s.backend().State()
	var raw []byte
	if v != nil {
		var err error
		if raw, err = Marshal(v); err != nil {
			return inEvent(CodeBadArgument, "SetAttachment: a %T cannot be encoded: %v", v, err)
		}
		if raw, err = s.keepUnread(old, v, raw); err != nil {
			return err
		}
	}
	if len(raw) > maxAttachment {
		return inEvent(CodeBadArgument, "SetAttachment: %d bytes: an attachment has at most %d",
			len(raw), maxAttachment)
	}
	return s.backend().Keep(ctx, tags, raw)
}

// Send sends a message. It does nothing if the socket is closed.
func (s *Socket) Send(ctx context.Context, m Message) error {
	if err := m.check(); err != nil {
		return err
	}
	return s.backend().Send(ctx, m)
}

func (m *Message) check() error {
	if n := len(m.Text) + len(m.Binary); n > maxMessage {
		return inEvent(CodeBadArgument, "a message of %d bytes: a WebSocket takes at most %d", n,
			maxMessage)
	}
	if m.Binary != nil && m.Text != "" {
		return inEvent(CodeBadArgument, "a message with both Text and Binary: want one of them")
	}
	if !utf8.ValidString(m.Text) {
		return inEvent(CodeBadArgument, "a message whose Text is not UTF-8: use Binary")
	}
	return nil
}

// Close closes the socket after the messages already sent to it. The code is 1000, or an
// application-defined code from 3000 to 4999. The text has at most 123 bytes. Closed then runs as
// for any socket.
func (s *Socket) Close(ctx context.Context, code int, text string) error {
	// The protocol defines the codes 1001 to 1014. A server may send all but three of them.
	reserved := code == 1004 || code == 1005 || code == 1006
	if !(code >= 1000 && code <= 1014 && !reserved || code >= 3000 && code <= 4999) {
		return inEvent(CodeBadArgument, "Close: code %d: want 1000, or 3000 to 4999", code)
	}
	if len(text) > maxCloseText || !utf8.ValidString(text) {
		return inEvent(CodeBadArgument, "Close: a reason of %d bytes: want UTF-8 of at most %d",
			len(text), maxCloseText)
	}
	return s.backend().Close(ctx, code, text)
}

// Sockets returns the object's open sockets that have the tag, or all if it is empty. After the
// object has moved or lost its machine, it waits until the gateways have reported their sockets,
// for 3 s at most. An object that had no sockets never waits.
func (s *State) Sockets(ctx context.Context, tag string) ([]*Socket, error) {
	return s.runtime().Sockets(ctx, tag)
}

// Broadcast sends a message to the sockets that Sockets returns.
func (s *State) Broadcast(ctx context.Context, tag string, m Message) error {
	if err := m.check(); err != nil {
		return err
	}
	return s.runtime().Broadcast(ctx, tag, m)
}

var (
	handlerType = reflect.TypeFor[SocketHandler]()
	resumerType = reflect.TypeFor[SocketResumer]()
)

// socketMethod reports whether a method of typ handles sockets, so that callers cannot call it.
func socketMethod(typ reflect.Type, name string) bool {
	switch name {
	case "Accept", "Message", "Closed":
		return typ.Implements(handlerType)
	case "Resumed":
		return typ.Implements(handlerType) && typ.Implements(resumerType)
	}
	return false
}

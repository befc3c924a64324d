package actor_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	. "github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/hosting"
)

type chat struct{}

func (chat) Accept(context.Context, *Socket, *SocketRequest) error { return nil }
func (chat) Message(context.Context, *Socket, Message) error       { return nil }
func (chat) Closed(context.Context, *Socket, CloseReason) error    { return nil }
func (chat) Resumed(context.Context, *Socket) error                { return nil }
func (chat) Say(context.Context, string) error                     { return nil }

// letters has methods of the same names that mean nothing to sockets.
type letters struct{}

func (letters) Message(context.Context, string) error { return nil }
func (letters) Resumed(context.Context) error         { return nil }

func TestSocketMethodsAreNotCallable(t *testing.T) {
	c := define("Chat", func(context.Context, *State) (chat, error) { return chat{}, nil })
	if accepts, resumes := c.Sockets(); c.Err() != nil || !accepts || !resumes ||
		!slices.Equal(c.Methods(), []string{"Say"}) {
		t.Errorf("methods %v, accepts sockets: %v, resumes: %v, %v", c.Methods(), accepts, resumes,
			c.Err())
	}
	c = define("Letters", func(context.Context, *State) (letters, error) { return letters{}, nil })
	if accepts, _ := c.Sockets(); c.Err() != nil || accepts ||
		!slices.Equal(c.Methods(), []string{"Message", "Resumed"}) {
		t.Errorf("methods %v, accepts sockets: %v, %v", c.Methods(), accepts, c.Err())
	}
}

// memorySocket is a SocketBackend that remembers.
type memorySocket struct {
	tags       []string
	attachment []byte
	sent       int
	storage    Storage
}

func (m *memorySocket) ID() string                { return "s" }
func (m *memorySocket) Storage() *Storage         { return &m.storage }
func (m *memorySocket) State() ([]string, []byte) { return m.tags, m.attachment }
func (m *memorySocket) Keep(_ context.Context, tags []string, attachment []byte) error {
	m.tags, m.attachment = tags, attachment
	return nil
}
func (m *memorySocket) Send(context.Context, Message) error      { m.sent++; return nil }
func (m *memorySocket) Close(context.Context, int, string) error { m.sent++; return nil }

func TestSocketLimits(t *testing.T) {
	ctx, m := context.Background(), &memorySocket{}
	s := hosting.NewSocket(m)
	ten := strings.Split("0123456789", "")
	for what, ok := range map[string]error{
		"ten tags":           s.SetTags(ctx, append(ten, "0")...),
		"a long tag":         s.SetTags(ctx, strings.Repeat("x", 256)),
		"an attachment":      s.SetAttachment(ctx, strings.Repeat("x", 2<<10-3)),
		"a message":          s.Send(ctx, Message{Text: strings.Repeat("x", 1<<20)}),
		"an empty binary":    s.Send(ctx, Message{Binary: []byte{}}),
		"a code":             s.Close(ctx, 4999, strings.Repeat("x", 123)),
		"the protocol's own": s.Close(ctx, 1008, ""),
	} {
		if ok != nil {
			t.Errorf("%s: %v", what, ok)
		}
	}
	sent := m.sent
	for what, err := range map[string]error{
		"eleven tags":               s.SetTags(ctx, append(ten, "x")...),
		"a longer tag":              s.SetTags(ctx, strings.Repeat("x", 257)),
		"the empty tag":             s.SetTags(ctx, ""),
		"a larger attachment":       s.SetAttachment(ctx, strings.Repeat("x", 2<<10)),
		"a larger message":          s.Send(ctx, Message{Text: strings.Repeat("x", 1<<20+1)}),
		"text that is not UTF-8":    s.Send(ctx, Message{Text: "\xff"}),
		"a message of both kinds":   s.Send(ctx, Message{Text: "a", Binary: []byte("b")}),
		"a code nobody may send":    s.Close(ctx, 1006, ""),
		"a reason without room":     s.Close(ctx, 1000, strings.Repeat("x", 124)),
		"a code that means nothing": s.Close(ctx, 0, ""),
	} {
		if !errors.Is(err, ErrBadArgument) {
			t.Errorf("%s: %v", what, err)
		}
	}
	if m.sent != sent {
		t.Error("something that is above a limit was sent")
	}
	var back string
	if ok, err := s.Attachment(&back); !ok || err != nil || len(back) != 2<<10-3 {
		t.Errorf("the attachment: %v, %v, %d bytes", ok, err, len(back))
	}
}

func TestRefuse(t *testing.T) {
	status, text, ok := hosting.Refusal(Refuse(403, "log in first"))
	if !ok || status != 403 || text != "log in first" {
		t.Errorf("%d, %q, %v", status, text, ok)
	}
	if status, _, _ := hosting.Refusal(Refuse(200, "")); status != 500 {
		t.Errorf("a refusal with status %d", status)
	}
	if _, _, ok := hosting.Refusal(errors.New("x")); ok {
		t.Error("any error counts as a refusal")
	}
}

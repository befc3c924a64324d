// Command chat is a chat in the browser, with rooms, history, and presence and typing indicators.
//
//	go run ./actor/examples/chat up
//
// starts a cluster and prints the address of the page. A room is an object. People stay connected
// when it moves to another node, and while the nodes are updated.
package main

import (
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/cmd"
	"github.com/ringfence/ringfence/transport/client"
	"github.com/ringfence/ringfence/transport/web"
)

//go:embed page.html
var page []byte

func main() {
	cmd.App{Classes: classes(), Web: pages}.Main()
}

func classes() []actor.Class { return []actor.Class{actor.Define("Room", NewRoom)} }

// pages serves the page, and passes its WebSockets on to the rooms.
func pages(c *client.Client) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, _ *http.Request) {
		_, _ = w.Write(page)
	})
	mux.HandleFunc("GET /rooms/{room}", func(w http.ResponseWriter, r *http.Request) {
		web.Connect(w, r, c.Object("Room", r.PathValue("room")))
	})
	return mux
}

// Room is the class. It stores the chat history.
type Room struct{ s *actor.State }

func NewRoom(_ context.Context, s *actor.State) (*Room, error) { return &Room{s}, nil }

// Line is one chat message.
type Line struct {
	From string    `json:"from"`
	Text string    `json:"text"`
	At   time.Time `json:"at"`
}

// News is an update from a room. Only the fields that have changed are set.
type News struct {
	History []Line   `json:"history,omitempty"` // all stored lines
	Said    *Line    `json:"said,omitempty"`
	Present []string `json:"present,omitempty"`
	Typing  string   `json:"typing,omitempty"` // the name of a user who is typing
}

const (
	keep    = 100 // lines that a room remembers
	maxName = 30
	maxText = 2000
)

func message(n News) actor.Message {
	b, _ := json.Marshal(n) // cannot fail: only strings and times
	return actor.Message{Text: string(b)}
}

// Accept admits any user who gives a name. The name stays with the socket.
func (r *Room) Accept(ctx context.Context, s *actor.Socket, q *actor.SocketRequest) error {
	query, _ := url.ParseQuery(q.Query)
	name := strings.TrimSpace(query.Get("name"))
	if name == "" || utf8.RuneCountInString(name) > maxName {
		return actor.Refuse(http.StatusBadRequest, "say your name, in up to 30 letters")
	}
	return errors.Join(s.SetAttachment(ctx, name), r.Resumed(ctx, s), r.tellPresent(ctx))
}

// Resumed runs when messages may be lost, because the room's node has died.
func (r *Room) Resumed(ctx context.Context, s *actor.Socket) error {
	lines, err := r.history(ctx)
	return errors.Join(err, s.Send(ctx, message(News{History: lines})))
}

func (r *Room) history(ctx context.Context) ([]Line, error) {
	lines, _, err := actor.Get[[]Line](ctx, r.s.Storage(), "lines")
	return lines, err
}

// Message handles a chat line, or an empty message, which means that the user is typing. Users see
// a line once it is durable.
func (r *Room) Message(ctx context.Context, s *actor.Socket, m actor.Message) error {
	var name string
	if _, err := s.Attachment(&name); err != nil {
		return err
	}
	text := strings.TrimSpace(m.Text)
	if text == "" {
		return r.s.Broadcast(ctx, "", message(News{Typing: name}))
	}
	if utf8.RuneCountInString(text) > maxText {
		return s.Close(ctx, 4000, "a line has up to 2,000 letters")
	}
	lines, err := r.history(ctx)
	if err != nil {
		return err
	}
	said := Line{From: name, Text: text, At: time.Now()}
	lines = append(lines, said)
	if err := r.s.Storage().Put(ctx, "lines", lines[max(0, len(lines)-keep):]); err != nil {
		return err
	}
	return r.s.Broadcast(ctx, "", message(News{Said: &said}))
}

// Closed runs when a user has left.
func (r *Room) Closed(ctx context.Context, _ *actor.Socket, _ actor.CloseReason) error {
	return r.tellPresent(ctx)
}

// tellPresent sends the names of all users with an open socket. A stored list would be wrong after
// a crash.
func (r *Room) tellPresent(ctx context.Context) error {
	all, err := r.s.Sockets(ctx, "")
	if err != nil {
		return err
	}
	var names []string
	for _, s := range all {
		var name string
		if ok, err := s.Attachment(&name); ok && err == nil && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return r.s.Broadcast(ctx, "", message(News{Present: names}))
}

// Command editor is a text field in the browser that several people edit at once.
//
//	go run ./actor/examples/editor up
//
// starts a cluster and prints the address of the page. Each text is an object, which puts all edits
// into one order. A page shows its own edits at once, and rebases them if other edits came first.
package main

import (
	"context"
	_ "embed"
	"encoding/json"
	"net/http"
	"slices"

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

func classes() []actor.Class { return []actor.Class{actor.Define("Text", NewText)} }

func pages(c *client.Client) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, _ *http.Request) {
		_, _ = w.Write(page)
	})
	mux.HandleFunc("GET /texts/{name}", func(w http.ResponseWriter, r *http.Request) {
		web.Connect(w, r, c.Object("Text", r.PathValue("name")))
	})
	return mux
}

// Edit replaces Cut characters at position At with Put.
type Edit struct {
	ID   string `json:"id"`
	Base int    `json:"base"` // the revision that the page had seen
	At   int    `json:"at"`
	Cut  int    `json:"cut"`
	Put  string `json:"put"`
}

// after rebases e onto o. Neither edit removes text that the other inserted. The page has the same
// function.
func (e Edit) after(o Edit) Edit {
	from, to, end := e.At, e.At+e.Cut, o.At+o.Cut
	grown := len([]rune(o.Put)) - o.Cut
	if from < o.At && to > end {
		e.Cut, e.Put = e.Cut+grown, e.Put+o.Put
		return e
	}
	if from >= o.At {
		from = max(from, end) + grown
	}
	if to > end {
		to += grown
	} else {
		to = min(to, o.At)
	}
	e.At, e.Cut = from, max(0, to-from)
	return e
}

// apply returns the text after e.
func (e Edit) apply(text string) string {
	letters := []rune(text)
	from := min(max(e.At, 0), len(letters))
	to := min(from+max(e.Cut, 0), len(letters))
	return string(slices.Replace(letters, from, to, []rune(e.Put)...))
}

// Content is what the object stores. Recent has the last edits, the newest at the end.
type Content struct {
	Text     string `json:"text"`
	Revision int    `json:"revision"`
	Recent   []Edit `json:"recent"`
}

const (
	keep       = 50
	maxLetters = 20_000
)

// Text is the class.
type Text struct{ s *actor.State }

func NewText(_ context.Context, s *actor.State) (*Text, error) { return &Text{s}, nil }

func (t *Text) content(ctx context.Context) (Content, error) {
	c, _, err := actor.Get[Content](ctx, t.s.Storage(), "content")
	return c, err
}

func message(v any) actor.Message {
	b, _ := json.Marshal(v) // cannot fail: only strings and numbers
	return actor.Message{Text: string(b)}
}

// Accept sends the whole text to a new page, or to one that connects again.
func (t *Text) Accept(ctx context.Context, s *actor.Socket, _ *actor.SocketRequest) error {
	return t.Resumed(ctx, s)
}

// Resumed runs when edits may be lost on their way, because the object's node has died.
func (t *Text) Resumed(ctx context.Context, s *actor.Socket) error {
	c, err := t.content(ctx)
	if err != nil {
		return err
	}
	return s.Send(ctx, message(c))
}

// Message applies an edit and broadcasts it to all pages, including the sender.
func (t *Text) Message(ctx context.Context, s *actor.Socket, m actor.Message) error {
	var e Edit
	if err := json.Unmarshal([]byte(m.Text), &e); err != nil {
		return s.Close(ctx, 4000, "this is not an edit")
	}
	c, err := t.content(ctx)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(c.Recent, func(o Edit) bool { return o.ID == e.ID }) {
		return nil // a retry of an edit that is already applied
	}
	missed := c.Revision - e.Base
	if missed < 0 || missed > len(c.Recent) {
		return s.Send(ctx, message(c)) // the page sends the edit again
	}
	for _, o := range c.Recent[len(c.Recent)-missed:] {
		e = e.after(o)
	}
	if c.Text = e.apply(c.Text); len([]rune(c.Text)) > maxLetters {
		return s.Close(ctx, 4000, "the text is too long")
	}
	c.Revision++
	c.Recent = append(c.Recent, e)
	c.Recent = c.Recent[max(0, len(c.Recent)-keep):]
	if err := t.s.Storage().Put(ctx, "content", c); err != nil {
		return err
	}
	return t.s.Broadcast(ctx, "", message(e))
}

// Closed has nothing to do.
func (t *Text) Closed(context.Context, *actor.Socket, actor.CloseReason) error { return nil }

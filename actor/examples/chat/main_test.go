//go:build slow

package main

import (
	"context"
	"encoding/json"
	"errors"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/actortest"
	"github.com/ringfence/ringfence/actor/examples/browser"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

func news(t *testing.T, s *actortest.Socket) (n News) {
	t.Helper()
	m, err := s.Receive(t.Context())
	if err == nil {
		err = json.Unmarshal([]byte(m.Text), &n)
	}
	if err != nil {
		t.Fatal(err)
	}
	return n
}

func enter(t *testing.T, room *actortest.Object[*Room], name string) *actortest.Socket {
	t.Helper()
	s, err := room.Connect(t.Context(), &actor.SocketRequest{Query: "name=" + name})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestRoom(t *testing.T) {
	room := actortest.New[*Room](t, classes()[0], "lobby")
	if _, err := room.Connect(t.Context(), nil); err == nil {
		t.Error("somebody without a name is let in")
	}
	ann := enter(t, room, "ann")
	if err := ann.Send(t.Context(), actor.Message{Text: "hi"}); err != nil {
		t.Fatal(err)
	}
	room.Move()
	ben := enter(t, room, "ben")
	if n := news(t, ben); len(n.History) != 1 || n.History[0].Text != "hi" {
		t.Errorf("ben sees %+v", n)
	}
	if n := news(t, ben); len(n.Present) != 2 {
		t.Errorf("there are %q", n.Present)
	}
	if err := errors.Join(ann.Close(context.WithoutCancel(t.Context()), 1001, ""),
		ben.Send(t.Context(), actor.Message{})); err != nil {
		t.Fatal(err)
	}
	if n := news(t, ben); len(n.Present) != 1 {
		t.Errorf("after ann has left: %q", n.Present)
	}
	if n := news(t, ben); n.Typing != "ben" {
		t.Errorf("typing: %+v", n)
	}
}

// Two people talk in a real browser.
func TestChatInBrowser(t *testing.T) {
	slowtest.Step(t, "web")
	browser.Serve(t, classes(), pages, func(url string) {
		ann := browser.Start(t)
		ben := ann.New()
		for tab, name := range map[browser.Tab]string{ann: "ann", ben: "ben <i>"} {
			tab.Do(chromedp.Navigate(url), chromedp.SendKeys("[name=name]", name),
				chromedp.Click("#enter button"))
		}
		ann.Until(`document.querySelector("#present").textContent === "here: ann, ben <i>"`)
		ann.Do(chromedp.SendKeys("[name=text]", "hello"))
		ben.Until(`document.querySelector("#state").textContent.startsWith("ann is typing")`)
		ann.Do(chromedp.Click("#say button"))
		ben.Until(`document.querySelector("#log").textContent === "ann hello"`)
		ben.Picture("CHAT_PICTURE")
		ben.Do(chromedp.Navigate("about:blank"))
		ann.Until(`document.querySelector("#present").textContent === "here: ann"`)
	})
}

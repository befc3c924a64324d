//go:build slow

package main

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/actortest"
	"github.com/ringfence/ringfence/node"
	"github.com/ringfence/ringfence/transport/client"
)

func TestFind(t *testing.T) {
	o := actortest.New[*Notebook](t, classes()[0], "ada")
	for title, body := range map[string]string{
		"Shopping": "milk, bread", "Engine": `the "mill" and the store`, "Empty": "",
	} {
		if err := o.Call(t.Context(), "Save", Note{Title: title, Body: body}, nil); err != nil {
			t.Fatal(err)
		}
	}
	for words, want := range map[string]string{
		"mil": "Engine Shopping", "milk bread": "Shopping", `"mill" AND (`: "Engine",
		"store engine": "Engine", "?": "",
	} {
		notes, err := actor.Call[[]Note](t.Context(), o, "Find", words)
		if err != nil {
			t.Fatalf("%s: %v", words, err)
		}
		var titles []string
		for _, n := range notes {
			titles = append(titles, n.Title)
		}
		if len(titles) == 2 && titles[0] > titles[1] { // equal matches have no order
			titles[0], titles[1] = titles[1], titles[0]
		}
		if got := strings.Join(titles, " "); got != want {
			t.Errorf("%s: found %q, want %q", words, got, want)
		}
	}
}

// TestPage writes, changes and deletes a note as a browser does.
func TestPage(t *testing.T) {
	cfg := node.Config{Data: t.TempDir(), Listen: "127.0.0.1:0"}
	err := node.With(t.Context(), cfg, classes(), func(_ context.Context, c *client.Client) error {
		s := httptest.NewServer(pages(c))
		defer s.Close()
		send := func(path string, form url.Values) string {
			t.Helper()
			res, err := http.PostForm(s.URL+path, form)
			if err != nil {
				t.Fatal(err)
			}
			defer res.Body.Close()
			b, err := io.ReadAll(res.Body)
			if err != nil {
				t.Fatal(err)
			}
			return string(b)
		}
		p := send("/notes/ada", url.Values{"title": {"<b>Tea"}, "body": {"green"}})
		if !strings.Contains(p, "&lt;b&gt;Tea") {
			t.Errorf("the new note is not on the page:\n%s", p)
		}
		p = send("/notes/ada", url.Values{"id": {"1"}, "title": {"Coffee"}})
		if !strings.Contains(p, "Coffee") || strings.Contains(p, "Tea") {
			t.Errorf("the note was not changed:\n%s", p)
		}
		p = send("/notes/ada", url.Values{"title": {" "}})
		if !strings.Contains(p, "give the note a title") {
			t.Errorf("a note without a title: %s", p)
		}
		p = send("/notes/ada/delete", url.Values{"id": {"1"}})
		if strings.Contains(p, "Coffee") {
			t.Errorf("the note was not deleted:\n%s", p)
		}
		return nil
	})
	if err != nil {
		t.Error(err)
	}
}

package web

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/nodetest"
)

// Desk has a method for each way in which a call can end.
type Desk struct{ s *actor.State }

type Line struct {
	Text string   `json:"text"`
	Tags []string `json:"tags,omitempty"`
}

func newDesk(_ context.Context, s *actor.State) (*Desk, error) {
	if s.ID().Key == "broken" {
		return nil, errors.New("the constructor fails")
	}
	return &Desk{s}, nil
}

func (d *Desk) Add(ctx context.Context, by int64) (int64, error) {
	n, _, err := actor.Get[int64](ctx, d.s.Storage(), "n")
	if err != nil {
		return 0, err
	}
	return n + by, d.s.Storage().Put(ctx, "n", n+by)
}

func (d *Desk) Key(context.Context) (string, error)            { return d.s.ID().Key, nil }
func (d *Desk) Write(_ context.Context, l Line) (*Line, error) { return &l, nil }
func (d *Desk) Length(_ context.Context, s string) (int, error) {
	return len(s), nil
}
func (d *Desk) Rest(context.Context) error  { return nil }
func (d *Desk) Panic(context.Context) error { panic("ouch") }
func (d *Desk) Sold(context.Context) error {
	return actor.Fail("sold-out", "only %d left", 2)
}
func (d *Desk) Wait(ctx context.Context) error        { <-ctx.Done(); return ctx.Err() }
func (d *Desk) Large(context.Context) (string, error) { return strings.Repeat("x", 1<<20), nil }

// Relay returns the error of another object's method.
func (d *Desk) Relay(ctx context.Context, method string) error {
	return d.s.Object("Desk", "other").Call(ctx, method, nil, nil)
}

func (d *Desk) Fill(ctx context.Context) error {
	for _, key := range strings.Split("abcdefghij", "") {
		if err := d.s.Storage().Put(ctx, key, strings.Repeat("x", 1<<20)); err != nil {
			return err
		}
	}
	return nil
}

// Overfill returns the error of an event that is beyond its limit.
func (d *Desk) Overfill(context.Context) error {
	return &actor.Error{Code: actor.CodeBatchTooLarge, Message: "cannot write so much"}
}

func classes() []actor.Class {
	return []actor.Class{actor.Define("Desk", newDesk), actor.Define("Porch", newPorch),
		actor.Define("Small", newDesk, actor.StorageLimit(10))}
}

// newPort starts a node and a port that serves everybody, unless change says otherwise.
func newPort(t *testing.T, change func(*Config)) *httptest.Server {
	t.Helper()
	c := Config{Client: nodetest.Start(t, 1, classes()...).Client(), Classes: classes(), Open: true}
	if change != nil {
		change(&c)
	}
	h, err := NewHandler(c)
	if err != nil {
		t.Fatal(err)
	}
	s := httptest.NewServer(h)
	t.Cleanup(s.Close)
	return s
}

// answer is what came back.
type answer struct {
	status int
	header http.Header
	body   string
}

func (a answer) problem(t *testing.T) (p problem) {
	t.Helper()
	if err := json.Unmarshal([]byte(a.body), &p); err != nil ||
		a.header.Get("Content-Type") != "application/problem+json" {
		t.Fatalf("no problem but %q (%s): %v", a.body, a.header.Get("Content-Type"), err)
	}
	return p
}

// send makes a request. Headers are given as Name: value.
func send(t *testing.T, method, url, body string, headers ...string) answer {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	for _, h := range headers {
		name, value, _ := strings.Cut(h, ": ")
		r.Header.Add(name, value)
	}
	if h := r.Header.Get("Host"); h != "" {
		r.Host = h
	}
	res, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	b, err := io.ReadAll(res.Body)
	if err != nil {
		t.Fatal(err)
	}
	return answer{res.StatusCode, res.Header, string(b)}
}

func readString(t *testing.T, a answer) (s string) {
	t.Helper()
	if err := json.Unmarshal([]byte(a.body), &s); err != nil {
		t.Fatalf("%d %q: %v", a.status, a.body, err)
	}
	return s
}

package node

import (
	"bufio"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor/host/tail"
)

// TestAdminHTTP asks over HTTP what commands ask, and follows a tail that is cut off.
func TestAdminHTTP(t *testing.T) {
	t.Parallel()
	p := probe(t, nil)
	r := p.run(t)
	receive(t, "the node to serve", r.Serving())
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	add := func(key string) {
		t.Helper()
		if err := r.Client().Object("Counter", key).Call(ctx, "Increment", 1, nil); err != nil {
			t.Fatal(err)
		}
	}
	add("a")
	if code, body, _ := p.do(t, "GET", "/v1/admin/objects?class=Counter&limit=5"); code != 200 ||
		!strings.Contains(body, `"Counter/a"`) {
		t.Errorf("%d %s", code, body)
	}
	if code, body, _ := p.do(t, "GET", "/v1/admin/delete?object=Counter/a"); code != 405 {
		t.Errorf("a GET that deletes: %d %s", code, body)
	}
	if code, _, _ := p.do(t, "GET", "/v1/admin/nothing"); code != 404 {
		t.Errorf("an unknown request: %d", code)
	}

	last := ""
	read := func(want string) { // the next record of a new connection
		t.Helper()
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		q, err := http.NewRequestWithContext(ctx, "GET", p.url+"/v1/admin/tail?object=Counter", nil)
		if err != nil {
			t.Fatal(err)
		}
		if last != "" {
			q.Header.Set("Last-Event-ID", last)
		}
		resp, err := http.DefaultClient.Do(q)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		for lines := bufio.NewScanner(resp.Body); lines.Scan(); {
			if last == "" && lines.Text() == ": tail" {
				for !r.host.Tail().On() {
					time.Sleep(time.Millisecond)
				}
				add("b")
				add("c")
			}
			if id, ok := strings.CutPrefix(lines.Text(), "id: "); ok {
				last = id
			}
			if data, ok := strings.CutPrefix(lines.Text(), "data: "); ok {
				var rec tail.Record
				if err := json.Unmarshal([]byte(data), &rec); err != nil || rec.Key != want {
					t.Errorf("got %s, want %s", data, want)
				}
				return
			}
		}
		t.Fatalf("the tail ended before %s", want)
	}
	read("b")
	read("c") // which ended before the second connection, and comes all the same
}

func TestAdminToken(t *testing.T) {
	t.Parallel()
	p := probe(t, func(c *Config) { c.AdminToken = "secret" })
	defer p.Close()
	for given, want := range map[string]int{"": 401, "Bearer wrong": 401, "Bearer secret": 503} {
		q, err := http.NewRequest("GET", p.url+"/v1/admin/objects?class=Counter", nil)
		if err != nil {
			t.Fatal(err)
		}
		q.Header.Set("Authorization", given)
		resp, err := http.DefaultClient.Do(q)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		if resp.StatusCode != want {
			t.Errorf("%q: %d, want %d", given, resp.StatusCode, want)
		}
	}
	if code, _, _ := p.do(t, "GET", "/healthz"); code != 200 {
		t.Errorf("a probe needs a token: %d", code)
	}
}

// post sends a request over HTTP as curl does.
func (p *probed) post(t *testing.T, name, body string,
	headers ...string) (int, string, http.Header) {
	t.Helper()
	q, err := http.NewRequestWithContext(t.Context(), "POST", p.url+"/v1/admin/"+name,
		strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	for _, h := range headers {
		name, value, _ := strings.Cut(h, ": ")
		q.Header.Set(name, value)
	}
	resp, err := http.DefaultClient.Do(q)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(b), resp.Header
}

// TestAdminCalls calls an object for an operator, and takes it out of memory.
func TestAdminCalls(t *testing.T) {
	t.Parallel()
	p := probe(t, nil)
	r := p.run(t)
	receive(t, "the node to serve", r.Serving())
	for _, c := range []struct{ name, body, want string }{
		{"status", "{}", `"tolerates":0`},
		{"classes", "{}", `"method":"Increment","argument":{`},
		{"call", `{"object":"Counter/a","method":"Increment","argument":5}`,
			`{"result":5,"outcome":"ran"}`},
		{"call", `{"object":"Counter/a","method":"Increment","argument":"5"}`,
			`{"result":null,"outcome":"did-not-run","error":"method Increment`},
		{"call", `{"object":"Counter/a","method":"Nothing"}`,
			`{"result":null,"outcome":"did-not-run","error":"`},
		{"evict", `{"object":"Counter/a"}`, `{"evicted":true}`},
		{"evict", `{"object":"Counter/a"}`, `{"evicted":false}`},
		{"call", `{"object":"Counter/a","method":"Get"}`, `{"result":5,"outcome":"ran"}`},
	} {
		if code, body, _ := p.post(t, c.name, c.body); code != 200 ||
			!strings.Contains(body, c.want) {
			t.Errorf("%s %s: %d %s, want %s", c.name, c.body, code, body, c.want)
		}
	}
}

// TestAdminSession types the token once, as the console does.
func TestAdminSession(t *testing.T) {
	t.Parallel()
	p := probe(t, func(c *Config) { c.AdminToken = "secret" })
	defer p.Close()
	if code, _, _ := p.post(t, "login", `{"token":"wrong"}`); code != 401 {
		t.Errorf("a wrong token: %d", code)
	}
	code, _, h := p.post(t, "login", `{"token":"secret\n"}`)
	set := h.Get("Set-Cookie")
	if code != 204 || !strings.Contains(set, "HttpOnly") ||
		!strings.Contains(set, "SameSite=Strict") || strings.Contains(set, "secret") {
		t.Fatalf("%d %q", code, set)
	}
	cookie, _, _ := strings.Cut(set, ";")
	name, value, _ := strings.Cut(cookie, "=")
	_, signed, _ := strings.Cut(value, "..")
	for _, c := range []struct {
		cookie, origin string
		want           int
	}{
		{cookie, p.url, 503}, // let in; the node does not run
		{cookie, "http://localhost:3000", 403},
		{name + "=.99999999999.." + signed, p.url, 401},
		{name + "=.1.." + signed, p.url, 401},
		{name + "=", p.url, 401},
	} {
		if code, body, _ := p.post(t, "objects", `{"class":"Counter"}`, "Cookie: "+c.cookie,
			"Origin: "+c.origin); code != c.want {
			t.Errorf("%+v: %d %s", c, code, body)
		}
	}
	if _, _, h := p.post(t, "logout", ""); !strings.Contains(h.Get("Set-Cookie"), "Max-Age=0") {
		t.Errorf("after the logout: %v", h)
	}
}

// TestAdminOrigins lets the pages of one other site ask.
func TestAdminOrigins(t *testing.T) {
	t.Parallel()
	const ops = "https://ops.example"
	p := probe(t, func(c *Config) { c.Origins = []string{ops} })
	defer p.Close()
	for origin, want := range map[string]int{ops: 503, "https://evil.example": 403} {
		code, _, h := p.post(t, "status", "{}", "Origin: "+origin)
		if allowed := h.Get("Access-Control-Allow-Origin"); code != want ||
			(allowed == origin) != (origin == ops) {
			t.Errorf("%s: %d, allowed: %q", origin, code, allowed)
		}
	}
}

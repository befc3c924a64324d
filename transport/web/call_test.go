package web

import (
	"bytes"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

func TestCall(t *testing.T) {
	port := newPort(t, nil)
	for _, c := range []struct {
		path, body string
		status     int
		want       string
	}{
		{"/Desk/a/Add", "5", 200, "5"},
		{"/Desk/a/Add", " 2\n", 200, "7"},
		{"/Desk/a/Rest", "", 204, ""},
		{"/Desk/a/Rest", "null", 204, ""},
		{"/Desk/a/Write", `{"text":"<ü>","more":1}`, 200, `{"text":"<ü>"}`},
	} {
		a := send(t, "POST", port.URL+"/v1/objects"+c.path, c.body)
		if a.status != c.status || a.body != c.want {
			t.Errorf("%s %s: %d %q, want %d %q", c.path, c.body, a.status, a.body, c.status, c.want)
		}
		if c.status == 200 && a.header.Get("Content-Type") != "application/json" {
			t.Errorf("%s: %v", c.path, a.header)
		}
	}
}

// Every key reaches its own object, whatever is in it.
func TestKeys(t *testing.T) {
	port := newPort(t, nil)
	for _, key := range []string{"a b", "a/b", "/a//b/", "a%2Fb", "100%", "..", ".", "../x",
		"a/../b", "a/./b", "grün", "日本", "a+b", "a?b#c", "a;b&c=d", `"\`, "\n",
		strings.Repeat("ü", 512)} {
		if a := send(t, "POST", port.URL+"/v1/objects/Desk/"+url.PathEscape(key)+"/Key",
			""); a.status != 200 || readString(t, a) != key {
			t.Errorf("%q: %d %s", key, a.status, a.body)
		}
		if a := send(t, "POST", port.URL+"/v1/objects/Desk/Key?key="+url.QueryEscape(key),
			""); a.status != 200 || readString(t, a) != key {
			t.Errorf("%q in the query: %d %s", key, a.status, a.body)
		}
	}
	if a := send(t, "POST", port.URL+"/v1/objects/Desk/a/b/Key", ""); readString(t, a) != "a/b" {
		t.Errorf("with a plain slash: %s", a.body)
	}
}

func TestProblems(t *testing.T) {
	slowtest.Only(t)
	port := newPort(t, nil)
	send(t, "POST", port.URL+"/v1/objects/Desk/key/Add", "1", "Idempotency-Key: once")
	for _, c := range []struct {
		path, body, header string
		status             int
		code, outcome, app string
	}{
		{"/Desk/a/Sold", "", "", 422, "App", "ran", "sold-out"},
		{"/Desk/a/Overfill", "", "", 422, "BatchTooLarge", "ran", ""},
		{"/Small/a/Fill", "", "", 422, "StorageFull", "ran", ""},
		{"/Desk/a/Relay", `"Nothing"`, "", 422, "UnknownMethod", "ran", ""},
		{"/Desk/a/Relay", `"Panic"`, "", 422, "Panic", "ran", ""},
		{"/Desk/a/Panic", "", "", 500, "Panic", "ran", ""},
		{"/Desk/a/Add", `"x"`, "", 400, "BadArgument", "did-not-run", ""},
		{"/Desk/a/Add", `{`, "", 400, "BadArgument", "did-not-run", ""},
		{"/Desk/a/Rest", `1`, "", 400, "BadArgument", "did-not-run", ""},
		{"/Desk//Rest", "", "", 400, "BadArgument", "did-not-run", ""},
		{"/Desk/%ff/Rest", "", "", 400, "BadArgument", "did-not-run", ""},
		{"/Desk/a/Rest", "", "Ringfence-Timeout: soon", 400, "BadArgument", "did-not-run", ""},
		{"/Desk/a/Add", "1", "Content-Encoding: gzip", 400, "BadArgument", "did-not-run", ""},
		{"/Desk/a/Nothing", "", "", 404, "UnknownMethod", "did-not-run", ""},
		{"/Nobody/a/Rest", "", "", 404, "UnknownClass", "did-not-run", ""},
		{"/Desk/a/socket.message", "", "", 404, "UnknownMethod", "did-not-run", ""},
		{"/Desk/a", "", "", 404, "UnknownMethod", "did-not-run", ""},
		{"/Desk/a/", "", "", 404, "UnknownMethod", "did-not-run", ""},
		{"/Desk/key/Add", "2", "Idempotency-Key: once", 409, "BadArgument", "did-not-run", ""},
		{"/Desk/broken/Rest", "", "", 500, "Constructor", "did-not-run", ""},
		{"/Desk/a/Wait", "", "Ringfence-Timeout: 50ms", 500, "Deadline", "", ""},
	} {
		var headers []string
		if c.header != "" {
			headers = []string{c.header}
		}
		a := send(t, "POST", port.URL+"/v1/objects"+c.path, c.body, headers...)
		p := a.problem(t)
		if c.outcome == "" && p.Outcome == "did-not-run" {
			c.status = 503 // the time was up before the method began
		}
		if a.status != c.status || p.Status != c.status || p.Code != c.code || c.outcome != "" &&
			p.Outcome != c.outcome || p.App != c.app || p.Detail == "" || p.Title == "" {
			t.Errorf("%s %s %s: %d %s", c.path, c.body, c.header, a.status, a.body)
		}
	}
	for _, method := range []string{"GET", "PUT"} {
		if a := send(t, method, port.URL+"/v1/objects/Desk/a/Rest", ""); a.status != 405 ||
			a.header.Get("Allow") != "POST" {
			t.Errorf("%s: %d %v", method, a.status, a.header)
		}
	}
}

// A failed call is found in the log by the ID of the caller's trace. A header that is none changes
// nothing.
func TestTrace(t *testing.T) {
	var log bytes.Buffer
	port := newPort(t, func(c *Config) { c.Logger = slog.New(slog.NewTextHandler(&log, nil)) })
	for _, header := range []string{"00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01",
		"nonsense"} {
		if a := send(t, "POST", port.URL+"/v1/objects/Desk/a/Sold", "",
			"traceparent: "+header); a.status != 422 {
			t.Errorf("%s: %d %s", header, a.status, a.body)
		}
	}
	port.Close()
	if s := log.String(); strings.Count(s, "sold-out") != 2 ||
		strings.Count(s, "trace_id=4bf92f3577b34da6a3ce929d0e0e4736") != 1 {
		t.Errorf("the log has\n%s", s)
	}
}

func TestIdempotencyKey(t *testing.T) {
	port := newPort(t, nil)
	for range 3 {
		if a := send(t, "POST", port.URL+"/v1/objects/Desk/a/Add", "5",
			"Idempotency-Key: once"); a.body != "5" {
			t.Errorf("%d %s", a.status, a.body)
		}
	}
}

func TestBodies(t *testing.T) {
	slowtest.Only(t)
	port := newPort(t, nil)
	length := port.URL + "/v1/objects/Desk/a/Length"
	if a := send(t, "POST", length, `"`+strings.Repeat("x", maxBody-2)+`"`); a.body != "8388606" {
		t.Errorf("8 MiB: %d %.200s", a.status, a.body)
	}
	if a := send(t, "POST", length, `"`+strings.Repeat("x", maxBody-1)+`"`); a.status != 413 ||
		a.problem(t).Outcome != "did-not-run" {
		t.Errorf("more than 8 MiB: %d %.200s", a.status, a.body)
	}
	// in chunks
	r, err := http.NewRequestWithContext(t.Context(), "POST", length,
		struct{ *strings.Reader }{strings.NewReader(strings.Repeat(" ", maxBody+1))})
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Expect", "100-continue")
	res, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	if res.StatusCode != 413 {
		t.Errorf("more than 8 MiB in chunks: %s", res.Status)
	}
	if a := send(t, "POST", port.URL+"/v1/objects/Desk/a/Large", ""); len(a.body) != 1<<20+2 {
		t.Errorf("a large result has %d bytes", len(a.body))
	}
}

// The table of the package's statuses, also for what is hard to bring about.
func TestStatus(t *testing.T) {
	for _, c := range []struct {
		outcome actor.Outcome
		code    actor.Code
		want    int
	}{
		{actor.MayHaveRun, actor.CodeUnreachable, 500}, {0, actor.CodeOverloaded, 500},
		{actor.MayHaveRun, actor.CodeBadArgument, 500},
		{actor.DidNotRun, actor.CodeUnreachable, 503}, {actor.DidNotRun, actor.CodeMoved, 503},
		{actor.DidNotRun, actor.CodeDeadline, 503},
		{actor.DidNotRun, actor.CodeQuarantined, 503}, {actor.DidNotRun, 999, 503},
		{actor.DidNotRun, actor.CodeOverloaded, 429}, {actor.DidNotRun, actor.CodeCallCycle, 409},
		{actor.DidNotRun, actor.CodeUnauthenticated, 401},
		{actor.DidNotRun, actor.CodeForbidden, 403},
		{actor.Ran, actor.CodeOverloaded, 500}, {actor.Ran, actor.CodeDeadline, 500},
	} {
		if got := statusOf(&actor.Error{Code: c.code, Outcome: c.outcome}); got != c.want {
			t.Errorf("%v, %v: %d, want %d", c.outcome, c.code, got, c.want)
		}
	}
}

// Programs compare the names, so a code keeps its name, and a new code must have its own.
func TestCodeNames(t *testing.T) {
	want := strings.Fields(`Moved NotOwner Overloaded CallCycle BatchTooLarge NotInEvent
		UnknownClass UnknownMethod BadArgument Deadline Stopping Panic Aborted Constructor App
		Internal Canceled Unreachable StorageFull Interrupted NotStored Quarantined Unauthenticated
		Forbidden NewerState`)
	for i, name := range want {
		if got := codeName(actor.Code(i + 1)); got != name {
			t.Errorf("code %d is %s and not %s", i+1, got, name)
		}
	}
	if next := actor.Code(len(want) + 1); !strings.HasPrefix(next.String(), "code ") {
		t.Errorf("add the code %q to codeNames, and to this test", next)
	}
}

func TestIdempotencyKeyMayBeQuoted(t *testing.T) {
	url := newPort(t, nil).URL + objectsPath + "Desk/a/Add"
	for _, forms := range [][2]string{{`k`, `"k"`}, {`a"b\c`, `"a\"b\\c"`}, {`"open`, `"\"open"`}} {
		first := send(t, "POST", url, "1", "Idempotency-Key: "+forms[0])
		again := send(t, "POST", url, "1", "Idempotency-Key: "+forms[1])
		if first.status != 200 || again.body != first.body {
			t.Errorf("%s are two keys: %s, then %s", forms, first.body, again.body)
		}
	}
}

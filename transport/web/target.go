package web

import (
	"net/http"
	"net/url"
	"strings"

	"github.com/ringfence/ringfence/actor"
)

const objectsPath = "/v1/objects/"

// target is the object and method that a request calls.
type target struct{ class, key, method string }

// readTarget parses the raw path /v1/objects/{class}/{key}/{method}. The class is the first segment
// and the method the last. Everything between is the key, even if a proxy has decoded its slashes.
//
// Browsers remove the segments . and .. even if they are percent-encoded. To reach these two keys,
// a path without a key takes it from the query: /v1/objects/{class}/{method}?key=..
func readTarget(r *http.Request) (target, *actor.Error) {
	class, rest, _ := strings.Cut(strings.TrimPrefix(r.URL.EscapedPath(), objectsPath), "/")
	last := strings.LastIndexByte(rest, '/')
	t := target{class: class, key: rest[:max(last, 0)], method: rest[last+1:]}
	if t.method == "" {
		return t, noTarget(r)
	}
	for _, part := range []*string{&t.class, &t.key, &t.method} {
		var err error
		if *part, err = url.PathUnescape(*part); err != nil {
			return t, refusal(actor.CodeBadArgument, "the path is not percent-encoded: %v", err)
		}
	}
	if last < 0 {
		q := r.URL.Query()
		if !q.Has("key") {
			return t, noTarget(r)
		}
		t.key = q.Get("key")
	}
	if strings.HasPrefix(t.method, "socket.") { // reserved for the gateway
		return t, noTarget(r)
	}
	return t, nil
}

// readObject reads the path /v1/objects/{class}/{key}/ of a WebSocket.
func readObject(r *http.Request) (actor.ID, *actor.Error) {
	if !strings.HasSuffix(r.URL.Path, "/") {
		return actor.ID{}, refusal(actor.CodeBadArgument,
			"%.200q names no object: a WebSocket needs %s{class}/{key}/", r.URL.Path, objectsPath)
	}
	// Append a dummy method, so that readTarget can parse the path.
	u := *r.URL
	u.Path, u.RawPath = u.Path+"x", u.EscapedPath()+"x"
	t, bad := readTarget(&http.Request{URL: &u})
	if bad != nil {
		return actor.ID{}, bad
	}
	id := actor.ID{Class: t.class, Key: t.key}
	if err := id.Validate(); err != nil {
		return id, asError(err)
	}
	return id, nil
}

func noTarget(r *http.Request) *actor.Error {
	return refusal(actor.CodeUnknownMethod, "%.200q names no method: want %s{class}/{key}/{method}",
		r.URL.Path, objectsPath)
}

package web

import (
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor"
)

const objectsPath = "/v1/objects/"

// target is the object and method that a request calls.
type target struct{ class, key, method string }

// keyInPath rewrites /v1/objects/{class}/{method}?key=K to /v1/objects/{class}/K/{method}, and the
// same without a method for a WebSocket. It returns any other request as it is.
//
// Browsers and proxies tidy paths such as a//b and a/../b, even if they are percent-encoded, so
// such keys travel in the query. Authenticate and Accept see one form, whichever was sent.
// Otherwise a check of the path could be passed by naming the key in the query.
func keyInPath(r *http.Request) *http.Request {
	rest, ok := strings.CutPrefix(r.URL.EscapedPath(), objectsPath)
	if !ok || r.URL.RawQuery == "" || strings.Count(rest, "/") != 1 {
		return r
	}
	class, method, _ := strings.Cut(rest, "/")
	pairs := strings.Split(r.URL.RawQuery, "&")
	for i, pair := range pairs {
		q, _ := url.ParseQuery(pair) // a malformed pair names no key
		if !q.Has("key") {
			continue
		}
		u := *r.URL
		u.RawPath = objectsPath + class + "/" + url.PathEscape(q.Get("key")) + "/" + method
		u.Path, _ = url.PathUnescape(u.RawPath) // all parts are escaped
		u.RawQuery = strings.Join(slices.Delete(pairs, i, i+1), "&")
		r = r.WithContext(r.Context())
		r.URL, r.RequestURI = &u, u.RequestURI()
		break
	}
	return r
}

// readTarget parses the raw path /v1/objects/{class}/{key}/{method}. The class is the first segment
// and the method the last. Everything between is the key, even if a proxy has decoded its slashes.
func readTarget(r *http.Request) (target, *actor.Error) {
	class, rest, _ := strings.Cut(strings.TrimPrefix(r.URL.EscapedPath(), objectsPath), "/")
	last := strings.LastIndexByte(rest, '/')
	t := target{class: class, key: rest[:max(last, 0)], method: rest[last+1:]}
	if last < 0 || t.method == "" {
		return t, noTarget(r)
	}
	for _, part := range []*string{&t.class, &t.key, &t.method} {
		var err error
		if *part, err = url.PathUnescape(*part); err != nil {
			return t, refusal(actor.CodeBadArgument, "the path is not percent-encoded: %v", err)
		}
	}
	// These are reserved for gateways and for nodes.
	if strings.HasPrefix(t.method, "socket.") || strings.HasPrefix(t.method, "message.") {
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

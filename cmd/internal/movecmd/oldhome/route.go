package oldhome

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
)

const (
	protocol = "1"
	// maxResponse bounds what is read into memory. One row of 16 MiB fits, in hexadecimal.
	maxResponse = 48 << 20
)

// Route is the route of dump.js in a Worker.
type Route struct {
	*sender
	URL *url.URL

	overlooksFacets atomic.Bool
}

// NewRoute takes the URL of the Worker, or of its route.
func NewRoute(address, token string, concurrency int) (*Route, error) {
	if address = strings.TrimSpace(address); !strings.Contains(address, "://") {
		address = "https://" + address
	}
	u, err := url.Parse(address)
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		return nil, errors.New("want the Worker's URL, such as https://shop.example.workers.dev")
	}
	u.Path = strings.TrimSuffix(strings.TrimRight(u.Path, "/"), "/dump") + "/dump"
	return &Route{sender: newSender(token, concurrency), URL: u}, nil
}

// Store names a class, a database, a namespace or a bucket of the Worker.
type Store struct {
	Class   string `json:"class,omitempty"`
	Binding string `json:"binding,omitempty"` // a class may have none
}

// request is the start of each request.
type request struct {
	Op string `json:"op"`
	Store
}

// routeError is an exception in the Worker.
type routeError string

func (e routeError) Error() string { return string(e) }

var errOutdated = errors.New("the Worker's dump.js is outdated; run `move init`, use the lines " +
	"that it prints, and deploy to the old home")

// Greet returns an error unless the route answers, is up to date, and accepts the token.
func (r *Route) Greet(ctx context.Context) error {
	var hello struct{ Revision int64 }
	err := r.post(ctx, fixed(request{Op: "hello"}), decodeInto(&hello))
	if err == nil && hello.Revision == 0 {
		err = errOutdated
	}
	r.overlooksFacets.Store(err == nil && hello.Revision < 2)
	if err != nil && ctx.Err() == nil {
		return stoppedError{fmt.Errorf("cannot use %s: %w", r.URL.Redacted(), err)}
	}
	return err
}

// OverlooksFacets reports whether Greet has met a dump.js that never sets Page.MayHaveFacets.
func (r *Route) OverlooksFacets() bool { return r.overlooksFacets.Load() }

// ask sends a request. If something other than dump.js has failed it, the item may have exceeded a
// limit of the platform, or the Worker may be gone. A greeting tells which.
func (r *Route) ask(ctx context.Context, build func(failures int) any,
	read func(*http.Response) error) error {
	err := r.post(ctx, build, read)
	_, isFinal := errors.AsType[finalError](err)
	_, isThrown := errors.AsType[routeError](err)
	if err == nil || isFinal || isThrown || errors.Is(err, ErrStopped) {
		return err
	}
	if gone := r.Greet(ctx); gone != nil {
		return gone
	}
	return err
}

func (r *Route) post(ctx context.Context, build func(failures int) any,
	read func(*http.Response) error) error {
	return r.send(ctx, func(failures int) (*http.Request, error) {
		body, err := json.Marshal(build(failures))
		if err != nil {
			return nil, err
		}
		q, err := http.NewRequest(http.MethodPost, r.URL.String(), bytes.NewReader(body))
		if err == nil {
			q.Header.Set("Content-Type", "application/json")
		}
		return q, err
	}, func(response *http.Response) error {
		if err := checkResponse(response); err != nil {
			return err
		}
		return read(response)
	})
}

func checkResponse(r *http.Response) error {
	version := r.Header.Get("Ringfence-Dump")
	if version == protocol && r.StatusCode == http.StatusOK {
		return nil
	}
	text, _ := io.ReadAll(io.LimitReader(r.Body, 500)) // it only explains the status

	switch {
	case version == "" && r.StatusCode >= http.StatusInternalServerError:
		return fmt.Errorf("it answers %s", r.Status)
	case version == "" && r.Header.Get("Location") != "":
		return fmt.Errorf("it redirects to %.200s; use a URL that reaches the Worker directly, "+
			"without a login", r.Header.Get("Location"))
	case version != protocol:
		return fmt.Errorf("it answers %s, and not as this version's dump.js; run `move init`, "+
			"add its lines, and deploy the Worker to its old home", r.Status)
	case r.StatusCode == http.StatusForbidden:
		return stoppedError{errors.New("the Worker has another DUMP_TOKEN, or none; set it with " +
			"`wrangler secret put DUMP_TOKEN`")}
	case r.StatusCode == http.StatusBadRequest:
		return finalError{routeError(strings.TrimPrefix(string(text), "Error: "))}
	}
	return routeError(text)
}

// fixed returns a request that is the same in each attempt.
func fixed(q any) func(int) any { return func(int) any { return q } }

func decodeInto(reply any) func(*http.Response) error {
	return func(r *http.Response) error {
		return json.NewDecoder(io.LimitReader(r.Body, maxResponse)).Decode(reply)
	}
}

// shrink returns the size of a page for an attempt. Its size may be what has failed the last one,
// since the free plan has little CPU time for a request.
func shrink(size, failures int) int { return max(size>>(3*failures), 1) }

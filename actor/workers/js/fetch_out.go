package js

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/transport/web/origin"
)

// This file sends the requests of the global fetch. runtime/fetch.js follows their redirects.

// fetchFuncs cannot be a variable: a service loads an isolate, which lists these functions.
func fetchFuncs() map[string]stepFunc {
	return map[string]stepFunc{
		"fetch":        (*step).fetch,
		"fetchAsset":   (*step).fetchAsset,
		"fetchObject":  (*step).fetchObject,
		"fetchService": (*step).fetchService,
	}
}

// fetch sends its request only when the object's earlier writes are durable, and its lease is valid.
// Otherwise an owner that is cut off could tell the world of a write that is lost, or act at the
// same time as its successor.
func (s *step) fetch(a engine.Args) (any, error) {
	return s.fetchOver(s.traceTransport(a.Text(3)), a)
}

func (s *step) fetchOver(transport http.RoundTripper, a engine.Args) (any, error) {
	req, err := outgoing(a.Text(2), a.Text(3), a.Text(4), bodyOf(a.Any(5)), s.in.findRequest())
	if errors.Is(err, errLoop) {
		return nil, engine.Throw("Error", "%v", err)
	} else if err != nil {
		return nil, engine.Throw("TypeError", "Fetch API cannot load: %s", a.Text(3))
	}
	l := s.in.newInlet(a.Int(1))
	var op operation
	from, err := l.attachRequestBody(req, a.Any(5))
	if err == nil {
		op, err = s.begin(a)
	}
	if err != nil {
		l.close()
		return nil, err
	}
	record := recordBody(req, from, a.Bool(7))
	send := func(err error) {
		defer record.finish()
		if err != nil {
			l.close()
			op.complete(nil, err)
			return
		}
		resp, err := l.sendRequest(transport, req)
		if err != nil {
			l.close()
			op.failFetch(err)
			return
		}
		if record.isWantedAgain(req.Method, resp) {
			// The answer has the body of the request in place of its own: see InletExchange.
			again := answer{status: resp.StatusCode, lines: headerLines(resp.Header),
				body: record.readRest()}
			l.close()
			_ = resp.Body.Close() // nobody could use the error
			op.complete(again.list(), nil)
			return
		}
		if from != nil {
			from.reading.Store(false)
		}
		op.complete(l.receive(resp, a.Bool(6)).list(), nil)
	}
	s.leave(send)
	return nil, nil
}

// partingTime is how long the request of an instance that has ended may go on without a response.
const partingTime = time.Second

// sendRequest sends the request whose response l is to hold. It is cancelled when l closes, but
// outlasts the reset of its object for a moment. Otherwise an abort would keep the writes of an
// earlier callback, and lose its request. An owner that has lost its shard must stop at once.
func (l *inlet) sendRequest(t http.RoundTripper, req *http.Request) (*http.Response, error) {
	if l.in.object == nil {
		return t.RoundTrip(req.WithContext(l.life))
	}
	ctx, cancel := context.WithCancel(context.Background())
	answered := make(chan struct{})
	defer close(answered)
	context.AfterFunc(l.life, func() {
		defer cancel()
		if why := context.Cause(l.in.life); why != nil && why != error(errDropped) {
			select {
			case <-answered:
			case <-time.After(partingTime):
			}
		}
	})
	return t.RoundTrip(req.WithContext(ctx))
}

// failFetch completes an operation whose request has got no response.
func (op operation) failFetch(err error) {
	if refused, ok := errors.AsType[refusedAddress](err); ok { // no retry can help
		op.complete(nil, engine.Throw("Error", "%v", refused))
	} else {
		op.complete(err.Error(), nil)
	}
}

// attachRequestBody ties the body of a request to l, the inlet of its response. It returns the
// body's own inlet, or nil if the body is complete.
func (l *inlet) attachRequestBody(req *http.Request, content any) (*inlet, error) {
	from, err := l.in.iso.takeInlet(content)
	switch {
	case from != nil:
		l.onClose(from.close)
		if from.Length() != 0 {
			req.Body, req.GetBody, req.ContentLength = from.reader(), nil, from.Length()
		}
	case sizeOf(content) > smallValue:
		err = l.charge(sizeOf(content))
	}
	return from, err
}

// connectionHeaders describe one connection, and net/http sets them. A proxy drops the headers that
// Connection names, so with it a Worker could shed its mark.
var connectionHeaders = []string{"Connection", "Content-Length", "Expect", "Host", "Keep-Alive",
	"Proxy-Connection", "Te", "Trailer", "Transfer-Encoding", "Upgrade"}

func outgoing(method, address, lines string, body []byte, served *Request) (*http.Request, error) {
	if strings.EqualFold(method, http.MethodConnect) {
		return nil, errors.ErrUnsupported // a tunnel could carry requests without the mark
	}
	server, path, query := splitURL(address)
	req, err := http.NewRequest(method, server, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	u := req.URL
	u.RawQuery, u.ForceQuery = strings.TrimPrefix(query, "?"), query == "?"
	if !strings.HasPrefix(path, "//") {
		u.Opaque = path // is sent as it is
	} else if u.Path, err = url.PathUnescape(path); err != nil {
		return nil, err
	} else {
		u.RawPath = path
	}
	req.Header = parseLines(lines)
	for _, name := range connectionHeaders {
		delete(req.Header, name)
	}
	if err := countHop(req, address, served); err != nil {
		return nil, err
	}
	origin.MarkWorker(req.Header)
	if req.Header["User-Agent"] == nil {
		req.Header["User-Agent"] = []string{""} // or net/http sends its own
	}
	// Workers pass on the headers of browsers, and expect to read the body. Brotli takes far
	// more memory to decode than gzip.
	if accepted := req.Header.Values("Accept-Encoding"); accepted != nil {
		all := strings.Split(strings.Join(accepted, ","), ",")
		left := slices.DeleteFunc(all, func(s string) bool {
			name, _, _ := strings.Cut(s, ";")
			return strings.TrimSpace(name) == "br"
		})
		req.Header.Set("Accept-Encoding", strings.TrimSpace(strings.Join(left, ",")))
	}
	return req, nil
}

func (l *inlet) receive(resp *http.Response, raw bool) answer {
	if len(resp.TransferEncoding) > 0 {
		resp.Header["Transfer-Encoding"] = resp.TransferEncoding
	}
	_, text, _ := strings.Cut(resp.Status, " ")
	a := answer{status: resp.StatusCode, statusText: text, lines: headerLines(resp.Header)}
	if resp.ContentLength == 0 || resp.Body == http.NoBody {
		_ = resp.Body.Close() // there is nothing to lose
		l.close()
		return a
	}
	l.onClose(func() { _ = resp.Body.Close() }) // nobody could use the error
	source := networkReader{resp.Body}
	coding := resp.Header.Get("Content-Encoding")
	if raw || !l.in.iso.version.decodes(coding) {
		a.encoded = coding != ""
		l.open(source, resp.ContentLength)
		return a.withInlet(l)
	}
	l.openZipped(source, resp.ContentLength, coding)
	return a.withInlet(l)
}

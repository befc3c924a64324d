package js

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor/js/engine"
	"github.com/ringfence/ringfence/transport/web/origin"
)

// This file sends the requests of the global fetch. runtime/fetch.js follows their redirects.

var fetchFuncs = map[string]stepFunc{
	"fetch":      (*step).fetch,
	"fetchAsset": (*step).fetchAsset,
	"readInlet":  (*step).readInlet,
	"closeInlet": func(s *step, a engine.Args) (any, error) {
		if l := s.in.iso.inlet(a.Int(0)); l != nil {
			l.close()
		}
		return nil, nil
	},
}

// inlet is one fetch, and then the body of its response. It ends with its instance at the latest.
type inlet struct {
	life   context.Context
	close  context.CancelFunc
	body   io.Reader
	unread *time.Timer
}

// unreadTime is how long a body that nobody reads may keep its connection.
const unreadTime = 5 * time.Minute

func (in *instance) newInlet(number int) *inlet {
	l := new(inlet)
	l.life, l.close = context.WithCancel(in.life)
	in.iso.inlets.Store(number, l)
	context.AfterFunc(l.life, func() { in.iso.inlets.Delete(number) })
	return l
}

func (iso *isolate) inlet(number int) *inlet {
	v, _ := iso.inlets.Load(number)
	l, _ := v.(*inlet)
	return l
}

// open sets the body. Call it before JavaScript hears of the response.
func (l *inlet) open(body io.Reader, closer io.Closer) {
	l.body, l.unread = body, time.AfterFunc(unreadTime, l.close)
	context.AfterFunc(l.life, func() {
		if l.unread.Stop(); closer != nil {
			_ = closer.Close() // nobody could use the error
		}
	})
}

// fetch sends its request only when the object's earlier writes are durable, and its lease is valid.
// Otherwise an owner that is cut off could tell the world of a write that is lost, or act at the
// same time as its successor.
func (s *step) fetch(a engine.Args) (any, error) {
	if s.sc.inTx {
		return nil, errInTransaction
	}
	req, err := outgoing(a.Text(2), a.Text(3), a.Text(4), bodyOf(a.Any(5)))
	if err != nil {
		return nil, engine.Throw("TypeError", "Fetch API cannot load: %s", a.Text(3))
	}
	op, err := s.begin(a)
	if err != nil {
		return nil, err
	}
	l, transport := s.in.newInlet(a.Int(1)), s.in.iso.rt.transport
	send := func(err error) {
		if err != nil {
			l.close()
			op.complete(nil, err)
			return
		}
		resp, err := transport.RoundTrip(req.WithContext(l.life))
		if err != nil {
			l.close()
			if refused, ok := errors.AsType[refusedAddress](err); ok { // no retry can help
				op.complete(nil, engine.Throw("Error", "%v", refused))
			} else {
				op.complete(err.Error(), nil)
			}
			return
		}
		op.complete(l.receive(resp, a.Bool(6)).list(), nil)
	}
	if mutFetchAtOnce() {
		go send(nil)
	} else {
		s.leave(send)
	}
	return nil, nil
}

// connectionHeaders describe one connection, and net/http sets them. A proxy drops the headers that
// Connection names, so with it a Worker could shed its mark.
var connectionHeaders = []string{"Connection", "Content-Length", "Expect", "Host", "Keep-Alive",
	"Proxy-Connection", "Te", "Trailer", "Transfer-Encoding", "Upgrade"}

func outgoing(method, address, lines string, body []byte) (*http.Request, error) {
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
	origin.MarkWorker(req.Header)
	if req.Header["User-Agent"] == nil {
		req.Header["User-Agent"] = []string{""} // or net/http sends its own
	}
	// Workers pass on the headers of browsers, and expect to read the body. We cannot decode
	// Brotli.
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
	var body io.Reader = resp.Body
	if encoding := resp.Header.Get("Content-Encoding"); encoding == "gzip" && !raw {
		body = &gunzipper{from: body}
	} else {
		a.encoded = encoding != ""
	}
	l.open(body, resp.Body)
	a.rest = true
	return a
}

// gunzipper reads the header of gzip only with the body, so that a response need not wait for it.
type gunzipper struct {
	from io.Reader
	z    *gzip.Reader
}

func (g *gunzipper) Read(p []byte) (_ int, err error) {
	if g.z == nil {
		if g.z, err = gzip.NewReader(g.from); err != nil {
			return 0, err
		}
	}
	return g.z.Read(p)
}

func (s *step) readInlet(a engine.Args) (any, error) {
	l := s.in.iso.inlet(a.Int(1))
	if l == nil {
		return nil, errBodyGone
	}
	op, err := s.begin(a)
	if err != nil {
		return nil, err
	}
	l.unread.Stop()
	go func() {
		piece := make([]byte, 32<<10)
		n, err := l.body.Read(piece)
		if err == nil {
			l.unread.Reset(unreadTime)
			op.complete([]any{piece[:n], false}, nil)
			return
		}
		if l.close(); errors.Is(err, io.EOF) {
			op.complete([]any{piece[:n], true}, nil)
		} else {
			op.complete(err.Error(), nil)
		}
	}()
	return nil, nil
}

var errBodyGone = engine.Throw("Error", "cannot read the body: its request or object has ended, "+
	"or nobody has read it for 5 minutes; read a body soon after its fetch")

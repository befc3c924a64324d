package s3test

import (
	"bytes"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringfence/ringfence/store/backup/bucket"
)

// Fault is what goes wrong with one request.
type Fault int

// The faults. Only with None, Cut and LoseAnswer does the request take effect.
const (
	None       Fault = iota
	SlowDown         // 503 SlowDown
	Deny             // 403 AccessDenied
	NoRoute          // the 404 of a proxy that has lost its server
	Drop             // the connection closes at once
	Cut              // the connection closes in the middle of the answer
	LoseAnswer       // the connection closes in place of the answer
	Stall            // no answer comes
	LateError        // 200, and then an InternalError, as AWS sends it
	WebPage          // 200 with a proxy's static page
	Blank            // 200 without a body
)

// Request describes a request to the function that chooses its fault.
type Request struct {
	Op     string // "get", "list", "put" or "delete"
	Name   string // of the file; empty for a listing
	Header http.Header
}

// Nth gives a fault to the nth request of one kind, counted from 1.
func Nth(op string, n int, f Fault) func(Request) Fault {
	return func(r Request) Fault {
		if r.Op == op {
			if n--; n == 0 {
				return f
			}
		}
		return None
	}
}

// Counts are numbers of requests. Those that got a fault count under their kind too.
type Counts struct{ Get, List, Put, Delete, Faults int }

// Total returns the number of all requests.
func (c Counts) Total() int { return c.Get + c.List + c.Put + c.Delete }

// Server serves the bucket "test" until its test ends.
type Server struct {
	t        testing.TB
	inner    http.Handler
	endpoint string

	mu     sync.Mutex
	choose func(Request) Fault
	counts map[string]int
	rate   int
	free   time.Time // when the line has carried all bytes so far
}

// Serve serves the files of another bucket. It puts keys into the test's environment.
func Serve(t testing.TB, files bucket.Bucket) *Server {
	t.Setenv("AWS_ACCESS_KEY_ID", "test")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "not-a-secret")
	t.Setenv("AWS_SESSION_TOKEN", "")
	return start(t, protocol{files})
}

// Proxy passes requests on to a real server, such as that of .ci/with-s3.
func Proxy(t testing.TB, endpoint string) *Server {
	u, err := url.Parse(endpoint)
	if err != nil {
		t.Fatal(err)
	}
	return start(t, httputil.NewSingleHostReverseProxy(u))
}

func start(t testing.TB, inner http.Handler) *Server {
	s := &Server{t: t, inner: inner, counts: map[string]int{}}
	server := httptest.NewServer(http.HandlerFunc(s.serve))
	t.Cleanup(func() {
		server.CloseClientConnections()
		server.Close()
	})
	s.endpoint = server.URL
	return s
}

// URL returns the bucket's URL. More parameters may follow after an &.
func (s *Server) URL() string { return "s3://test?region=us-east-1&endpoint=" + s.endpoint }

// Bucket returns a new client.
func (s *Server) Bucket() bucket.Bucket {
	b, err := bucket.Open(s.URL())
	if err != nil {
		s.t.Fatal(err)
	}
	return b
}

// SetFaults has choose called for each request, one at a time. Nil ends the faults.
func (s *Server) SetFaults(choose func(Request) Fault) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.choose = choose
}

// SetRate makes all transfers share one slow line. 0 lifts the limit.
func (s *Server) SetRate(bytesPerSecond int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.rate = bytesPerSecond
}

// TakeCounts returns the requests since its last call.
func (s *Server) TakeCounts() Counts {
	s.mu.Lock()
	defer s.mu.Unlock()
	defer clear(s.counts)
	n := s.counts
	return Counts{n["get"], n["list"], n["put"], n["delete"], n["fault"]}
}

func (s *Server) chooseFault(r Request) (f Fault) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.choose != nil {
		f = s.choose(r)
	}
	s.counts[r.Op]++
	if f != None {
		s.counts["fault"]++
	}
	return f
}

func describeRequest(r *http.Request) Request {
	if r.URL.Query().Has("list-type") {
		return Request{"list", "", r.Header}
	}
	return Request{strings.ToLower(r.Method), strings.TrimPrefix(r.URL.Path, "/test/"), r.Header}
}

func (s *Server) serve(w http.ResponseWriter, r *http.Request) {
	fault := s.chooseFault(describeRequest(r))
	body, err := io.ReadAll(line{s, r.Body})
	if err != nil {
		fault = Drop
	}
	r.Body = io.NopCloser(bytes.NewReader(body))
	answer := httptest.NewRecorder()
	switch fault {
	case SlowDown:
		refuse(answer, http.StatusServiceUnavailable, "SlowDown")
	case Deny:
		refuse(answer, http.StatusForbidden, "AccessDenied")
	case NoRoute:
		http.NotFound(answer, r)
	case LateError:
		refuse(answer, http.StatusOK, "InternalError")
	case WebPage:
		http.ServeContent(answer, r, "", time.Now(), strings.NewReader("<html>Back soon</html>"))
	case Stall:
		<-r.Context().Done()
	case None, Cut, LoseAnswer:
		s.inner.ServeHTTP(answer, r)
	}
	if fault == Drop || fault == Stall || fault == LoseAnswer {
		panic(http.ErrAbortHandler)
	}
	maps.Copy(w.Header(), answer.Header())
	w.WriteHeader(answer.Code)
	if fault == Cut {
		answer.Body.Truncate(answer.Body.Len() / 2)
	}
	if _, err := io.Copy(w, line{s, answer.Body}); err != nil || fault == Cut {
		w.(http.Flusher).Flush()
		panic(http.ErrAbortHandler)
	}
}

// line reads at the server's rate.
type line struct {
	*Server
	from io.Reader
}

func (l line) Read(b []byte) (int, error) {
	n, err := l.from.Read(b[:min(len(b), 16<<10)])
	var wait time.Duration
	l.mu.Lock()
	if l.rate > 0 {
		wait = max(time.Until(l.free), 0) + time.Duration(n)*time.Second/time.Duration(l.rate)
		l.free = time.Now().Add(wait)
	}
	l.mu.Unlock()
	time.Sleep(wait)
	return n, err
}

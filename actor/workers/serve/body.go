package serve

import (
	"errors"
	"io"
	"net/http"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor/workers/js"
)

const (
	maxBody = 100 << 20
	// A body of a declared length below smallBody is read before the Worker runs, which saves steps
	// and calls. When such bodies hold maxHeld, those above firstRead stream too.
	smallBody = 64 << 10
	firstRead = 4 << 10
	maxHeld   = 16 << 20
	// maxDrained is how much of an unwanted body is read. Many clients read the response only after
	// they have sent all, and would otherwise see a broken connection.
	maxDrained = 128 << 20
	// drainPause is how long such a client may pause. The end of its response may wait meanwhile.
	drainPause = time.Second
)

var errTooLarge = errors.New("a request's body has 100 MiB at most")

// openBody gives req the body of r. If ok is false, it has responded. Otherwise the caller must take
// len(req.Body) off h.held, and call finish if the upload is not nil.
func (h *handler) openBody(w http.ResponseWriter, r *http.Request,
	req *js.Request) (u *upload, ok bool) {
	var err error
	switch n := r.ContentLength; {
	case n == 0 && r.Header["Content-Length"] == nil:
	case n > maxBody:
		err = errTooLarge
	case r.Method == http.MethodGet || r.Method == http.MethodHead: // no such Request has a body
		_, err = io.Copy(io.Discard, newUpload(w, r))
	case n < 0 || n >= smallBody || n > firstRead && h.held.Load()+n > maxHeld:
		u = newUpload(w, r)
		req.Stream, req.Length = u, n
	default:
		h.held.Add(n)
		req.Body = make([]byte, n)
		if _, err = io.ReadFull(r.Body, req.Body); err != nil {
			h.held.Add(-n)
		}
	}
	if err != nil {
		u = newUpload(w, r)
		refuse(w, r, err)
		if err == errTooLarge {
			u.finish()
		}
	}
	return u, err == nil
}

// refuse answers a request whose body has failed, and returns the status.
func refuse(w http.ResponseWriter, r *http.Request, err error) int {
	status, detail := http.StatusBadRequest, ""
	if err == errTooLarge {
		status, detail = http.StatusRequestEntityTooLarge, ": "+err.Error()
	} else if errors.Is(err, os.ErrDeadlineExceeded) {
		status = http.StatusRequestTimeout
	}
	text := http.StatusText(status) + detail
	if r.ProtoMajor == 1 { // in HTTP/2, the client's other requests share the connection
		w.Header().Set("Connection", "close")
	}
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.Header().Set("Content-Length", strconv.Itoa(len(text)))
	w.WriteHeader(status)
	_, _ = io.WriteString(w, text) // the client may have left
	return status
}

// upload is a body that the Worker reads while it arrives, possibly during the response.
type upload struct {
	r       *http.Request
	rc      *http.ResponseController
	asked   atomic.Bool // the client does not wait for 100 Continue
	closed  atomic.Bool
	read    atomic.Int64
	end     atomic.Pointer[error] // io.EOF, or why the body has failed
	drained chan struct{}

	reading sync.Mutex // held during each read of the body
}

func newUpload(w http.ResponseWriter, r *http.Request) *upload {
	u := &upload{r: r, rc: http.NewResponseController(w), drained: make(chan struct{})}
	u.asked.Store(r.Header["Expect"] == nil)
	_ = u.rc.EnableFullDuplex() // otherwise net/http drains or closes the body before it responds
	return u
}

func (u *upload) Read(p []byte) (int, error) {
	u.reading.Lock()
	defer u.reading.Unlock()
	if u.closed.Load() {
		return 0, errResponded
	}
	u.asked.Store(true)
	n, err := u.r.Body.Read(p)
	if u.read.Add(int64(n)) > maxBody {
		n, err = 0, errTooLarge
	}
	if err != nil {
		u.end.Store(new(err))
	}
	return n, err
}

var errResponded = errors.New("cannot read the rest of a request after its response; " +
	"read it before you respond")

// Close discards the rest of the body in the background.
func (u *upload) Close() error {
	if !u.closed.Swap(true) {
		go u.drain()
	}
	return nil
}

func (u *upload) drain() {
	defer close(u.drained)
	u.reading.Lock()
	defer u.reading.Unlock()
	if end := u.end.Load(); !u.asked.Load() || end != nil && *end != errTooLarge {
		return
	}
	for buffer, limit := make([]byte, 16<<10), u.read.Load()+maxDrained; ; {
		if n, err := u.r.Body.Read(buffer); err != nil || u.read.Add(int64(n)) > limit {
			return
		}
	}
}

// failure returns why the body has failed, or nil.
func (u *upload) failure() error {
	if end := u.end.Load(); end != nil && *end != io.EOF {
		return *end
	}
	return nil
}

// prepareResponse must be called before the header of a response is written.
func (u *upload) prepareResponse(w http.ResponseWriter, streams bool) {
	switch { // 100 Continue cannot follow the header
	case streams && !u.asked.Load():
		_, _ = u.Read(nil) // sends it
	case streams && u.isOpenStream() && u.read.Load() == 0:
		w.WriteHeader(http.StatusContinue) // net/http hides whether the client waits for it
	}
	// If the rest of the body never comes in time, it must not be taken for the next request.
	if u.end.Load() == nil && u.r.ProtoMajor == 1 {
		w.Header().Set("Connection", "close")
	}
}

// isOpenStream reports whether the body comes in HTTP/2, and has not ended. u may be nil.
func (u *upload) isOpenStream() bool {
	return u != nil && u.r.ProtoMajor == 2 && u.end.Load() == nil
}

// finish sends the response, and then waits for the rest of the request.
func (u *upload) finish() {
	_ = u.Close()
	_ = u.rc.Flush() // if the client has left, the drain ends too
	u.awaitDrain()
}

// awaitDrain returns when nothing reads the body any more, as net/http demands of a handler.
func (u *upload) awaitDrain() {
	_ = u.Close()
	for {
		before := u.read.Load()
		select {
		case <-u.drained:
			return
		case <-time.After(drainPause):
		}
		if u.read.Load() == before {
			_ = u.rc.SetReadDeadline(time.Now()) // interrupts the read
		}
	}
}

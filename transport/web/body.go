package web

import (
	"errors"
	"io"
	"net/http"
	"os"
	"sync/atomic"

	"github.com/ringfence/ringfence/actor"
)

const (
	// maxHeld is how many bytes of arguments and results the port keeps in memory for all callers.
	maxHeld = 256 << 20
	// bodyCopies is how often a call's argument is in memory: read, decoded, encoded and sent.
	bodyCopies = 4
	// firstRead is the initial buffer size for a body. The buffer grows as bytes arrive, so a
	// caller cannot reserve 8 MiB just by declaring that length.
	firstRead = 4 << 10
	// maxDrained is how much of a refused body is read and discarded. Many clients read the
	// response only after they have sent the whole body, and would otherwise see a broken
	// connection.
	maxDrained = 64 << 20
)

// budget limits the bytes of arguments and results in memory.
type budget struct {
	most int64
	held atomic.Int64

	// spare, if not nil, measures the unused memory of a small node. The budget then stretches up
	// to maxHeld, or a half-empty node would refuse calls.
	spare func() int64
}

// reserve reports whether there is room for n bytes. Small calls always have room, so that large
// bodies that stall cannot keep them out. The limit of connections bounds them.
func (b *budget) reserve(n int) bool {
	if n <= firstRead {
		b.held.Add(int64(n))
		return true
	}
	return b.reserveStrictly(n)
}

// reserveStrictly is reserve without the exception for small sizes.
func (b *budget) reserveStrictly(n int) bool {
	held := b.held.Add(int64(n))
	if held <= b.most {
		return true
	}
	if b.spare != nil && held <= maxHeld && (held-b.most)*bodyCopies <= b.spare() {
		return true
	}
	b.free(n)
	return false
}

func (b *budget) free(n int) { b.held.Add(-int64(n)) }

// readBody reads a request's body. On failure it writes the error response, and ok is false. On
// success the caller must return cap(body) to the budget.
func (h *handler) readBody(w http.ResponseWriter, r *http.Request) (body []byte, ok bool) {
	if r.ContentLength == 0 {
		return nil, true
	}
	if e := r.Header.Get("Content-Encoding"); e != "" && e != "identity" {
		writeError(w, refusal(actor.CodeBadArgument,
			"unsupported Content-Encoding %.40q: send the body uncompressed", e))
		return nil, false
	}
	if r.ContentLength > maxBody {
		tooLarge(w, r)
		return nil, false
	}
	size := firstRead
	if r.ContentLength > 0 {
		// The read that returns io.EOF needs room for one more byte.
		size = int(min(firstRead, r.ContentLength+1))
	}
	if !h.budget.reserve(size) {
		writeError(w, full())
		return nil, false
	}
	body = make([]byte, 0, size)
	for {
		n, err := r.Body.Read(body[len(body):cap(body)])
		body = body[:len(body)+n]
		switch {
		case len(body) > maxBody:
			h.budget.free(cap(body))
			tooLarge(w, r)
			return nil, false
		case err == io.EOF:
			return body, true
		case err != nil:
			h.budget.free(cap(body))
			unread(w, r, err)
			return nil, false
		case len(body) == cap(body):
			if !h.budget.reserve(cap(body)) {
				h.budget.free(cap(body))
				writeError(w, full())
				return nil, false
			}
			body = append(make([]byte, 0, 2*cap(body)), body...)
		}
	}
}

func full() *actor.Error {
	e := refusal(actor.CodeOverloaded,
		"too many large arguments and results are in flight: call again later")
	e.Overloaded = true
	return e
}

// closeAfter keeps the rest of a body from being taken for the next request. HTTP/2 needs no such
// care, and there net/http would close the connection that the client's other requests share.
func closeAfter(w http.ResponseWriter, r *http.Request) {
	if r.ProtoMajor == 1 {
		w.Header().Set("Connection", "close")
	}
}

// unread responds to a request whose body could not be read completely.
func unread(w http.ResponseWriter, r *http.Request, err error) {
	closeAfter(w, r)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		writeProblem(w, http.StatusRequestTimeout,
			refusal(actor.CodeDeadline, "the request body arrived too slowly"))
		return
	}
	writeError(w, refusal(actor.CodeBadArgument, "cannot read the request body: %v", err))
}

// tooLarge responds with 413 at once, and then discards up to maxDrained bytes of the body.
func tooLarge(w http.ResponseWriter, r *http.Request) {
	rc := http.NewResponseController(w)
	_ = rc.EnableFullDuplex() // otherwise net/http drains or closes the body before it responds
	closeAfter(w, r)
	writeProblem(w, http.StatusRequestEntityTooLarge,
		refusal(actor.CodeBadArgument, "the body is too large: an argument has %d MiB at most",
			maxBody>>20))
	// A client that sent Expect waits for 100 Continue, so there is no body to drain. In HTTP/2
	// a client stops sending, and waits for the handler's end.
	if rc.Flush() != nil || r.Header.Get("Expect") != "" || r.ProtoMajor == 2 {
		return
	}
	_, _ = io.CopyN(io.Discard, r.Body, maxDrained)
}

package worker

import (
	"errors"
	"io"
	"net/http"
	"os"
	"strconv"
)

const (
	maxBody = 8 << 20
	// maxHeld bounds the bodies of all requests that wait for their responses.
	maxHeld = 256 << 20
	// firstRead is the first size of a body's buffer. It grows as bytes arrive, so a client cannot
	// reserve memory by declaring a length. So much is always granted.
	firstRead = 4 << 10
	// maxDrained is how much of a refused body is read. Many clients read the response only after
	// they have sent all, and would otherwise see a broken connection.
	maxDrained = 64 << 20
)

// readBody reads the body of a request, which is nil if there is none. If ok is false, it has
// responded. Otherwise the caller must take cap(body) off h.held.
func (h *handler) readBody(w http.ResponseWriter, r *http.Request) (body []byte, ok bool) {
	if r.ContentLength == 0 && r.Header["Content-Length"] == nil {
		return nil, true
	}
	body, status := h.read(r)
	if status == http.StatusOK && r.Method != http.MethodGet && r.Method != http.MethodHead {
		return body, true
	}
	h.held.Add(-int64(cap(body)))
	if status == http.StatusOK { // no Request with such a method has a body
		return nil, true
	}
	text := http.StatusText(status)
	if status == http.StatusRequestEntityTooLarge {
		text += ": a request's body has 8 MiB at most"
	}
	if status == http.StatusServiceUnavailable {
		w.Header().Set("Retry-After", "1")
	}
	rc := http.NewResponseController(w)
	_ = rc.EnableFullDuplex() // otherwise net/http drains or closes the body before it responds
	w.Header().Set("Connection", "close")
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.Header().Set("Content-Length", strconv.Itoa(len(text)))
	w.WriteHeader(status)
	_, _ = io.WriteString(w, text) // Flush has the error too
	// A client that has sent Expect waits for 100 Continue, so there is no body to drain.
	if rc.Flush() == nil && r.Header.Get("Expect") == "" && status != http.StatusRequestTimeout {
		_, _ = io.CopyN(io.Discard, r.Body, maxDrained)
	}
	return nil, false
}

// read returns what it has read, and the status with which the request is refused, or 200.
func (h *handler) read(r *http.Request) (body []byte, status int) {
	if r.ContentLength > maxBody {
		return nil, http.StatusRequestEntityTooLarge
	}
	most := maxBody + 1 // the read that returns io.EOF needs room too
	if r.ContentLength >= 0 {
		most = int(r.ContentLength) + 1
	}
	for len(body) < most {
		if len(body) == cap(body) {
			size := min(max(2*cap(body), firstRead), most)
			more := int64(size - cap(body))
			body = append(make([]byte, 0, size), body...)
			if h.held.Add(more) > maxHeld && size > firstRead {
				return body, http.StatusServiceUnavailable
			}
		}
		n, err := r.Body.Read(body[len(body):cap(body)])
		switch body = body[:len(body)+n]; {
		case err == io.EOF && len(body) < most:
			return body, http.StatusOK
		case errors.Is(err, os.ErrDeadlineExceeded):
			return body, http.StatusRequestTimeout
		case err != nil && err != io.EOF:
			return body, http.StatusBadRequest
		}
	}
	return body, http.StatusRequestEntityTooLarge
}

package web

import (
	"io"
	"net/http"
	"time"
)

// A request body must arrive at a minimum rate. Without these limits, callers that send next to
// nothing could occupy all connections of the port indefinitely.
const (
	stallTime = 10 * time.Second // timeout of each read
	headStart = 30 * time.Second // extra time on top of the minimum rate
	slowest   = 4 << 10          // minimum average rate, in bytes per second
)

// steadyBody is a request body that fails with os.ErrDeadlineExceeded if it arrives too slowly.
type steadyBody struct {
	io.ReadCloser
	rc    *http.ResponseController
	began time.Time
	read  int64
}

// steady returns a copy of r with a steadyBody. This also applies to the application's pages.
//
// r must keep its body, because net/http looks at the body's type. Otherwise a refusal would wait
// for the body of a caller that waits for 100 Continue.
func steady(w http.ResponseWriter, r *http.Request) *http.Request {
	c := *r
	c.Body = &steadyBody{ReadCloser: r.Body, rc: http.NewResponseController(w), began: time.Now()}
	return &c
}

func (b *steadyBody) Read(p []byte) (int, error) {
	last := b.began.Add(headStart + time.Duration(b.read/slowest)*time.Second)
	if next := time.Now().Add(stallTime); next.Before(last) {
		last = next
	}
	_ = b.rc.SetReadDeadline(last) // httptest.ResponseRecorder has no deadlines
	n, err := b.ReadCloser.Read(p)
	b.read += int64(n)
	if err == io.EOF { // the handler may take longer
		_ = b.rc.SetReadDeadline(time.Time{})
	}
	return n, err
}

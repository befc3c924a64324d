package web

import (
	"bufio"
	"cmp"
	"io"
	"net"
	"net/http"
	"strings"
	"time"
)

// Meter counts what happens on a port, for a metrics library of your choice. Its methods are called
// concurrently, and must return quickly.
type Meter interface {
	// Request counts a request that has ended. kind is "call", "socket" for the handshake of a
	// WebSocket, "page" for Config.Pages, or "other". A handler that panics counts as status 500,
	// and a request whose sender has left before the response as 499.
	Request(kind string, status int, took time.Duration)
	SocketOpened()
	SocketClosed(code int) // of RFC 6455, from either side
	MessageReceived()
	MessageSent()
}

type noMeter struct{}

func (noMeter) Request(string, int, time.Duration) {}
func (noMeter) SocketOpened()                      {}
func (noMeter) SocketClosed(int)                   {}
func (noMeter) MessageReceived()                   {}
func (noMeter) MessageSent()                       {}

// statusLeft is nginx's status for a sender that has left. The port itself answers 503, and a
// monitor must not take closed tabs for an outage.
const statusLeft = 499

func (h *handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if h.Meter == nil {
		h.route(w, r)
		return
	}
	kind, began, status := h.kindOf(r), time.Now(), http.StatusInternalServerError
	defer func() {
		if status >= http.StatusInternalServerError && r.Context().Err() != nil {
			status = statusLeft
		}
		h.Meter.Request(kind, status, time.Since(began))
	}()
	noted := &statusWriter{ResponseWriter: w}
	h.route(noted, r)
	status = cmp.Or(noted.status, http.StatusOK)
}

func (h *handler) kindOf(r *http.Request) string {
	switch {
	case isUpgrade(r):
		return "socket"
	case h.isPage(r, r.URL.Path):
		return "page"
	case strings.HasPrefix(r.URL.Path, objectsPath) && r.Method == http.MethodPost:
		return "call"
	}
	return "other"
}

// statusWriter notes the status of a response. It has the optional methods of net/http's own
// writer, because applications' pages and their libraries assert them.
type statusWriter struct {
	http.ResponseWriter
	status int
}

func (w *statusWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

func (w *statusWriter) note(status int) { w.status = cmp.Or(w.status, status) }

func (w *statusWriter) WriteHeader(status int) {
	if status >= http.StatusOK || status == http.StatusSwitchingProtocols { // others are interim
		w.note(status)
	}
	w.ResponseWriter.WriteHeader(status)
}

func (w *statusWriter) Write(b []byte) (int, error) {
	w.note(http.StatusOK)
	return w.ResponseWriter.Write(b)
}

func (w *statusWriter) WriteString(s string) (int, error) {
	w.note(http.StatusOK)
	return io.WriteString(w.ResponseWriter, s)
}

func (w *statusWriter) ReadFrom(r io.Reader) (int64, error) {
	w.note(http.StatusOK)
	return io.Copy(w.ResponseWriter, r)
}

func (w *statusWriter) Flush() { _ = w.FlushError() }

func (w *statusWriter) FlushError() error {
	w.note(http.StatusOK)
	return http.NewResponseController(w.ResponseWriter).Flush()
}

func (w *statusWriter) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	c, rw, err := http.NewResponseController(w.ResponseWriter).Hijack()
	if err == nil {
		w.note(http.StatusSwitchingProtocols)
	}
	return c, rw, err
}

// CloseNotify is deprecated, but Gin's streams panic without it.
func (w *statusWriter) CloseNotify() <-chan bool {
	if n, ok := w.ResponseWriter.(interface{ CloseNotify() <-chan bool }); ok {
		return n.CloseNotify()
	}
	return nil
}

package serve

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"strconv"

	"github.com/ringfence/ringfence/actor/workers/js"
)

// respond sends a response, and closes its stream. The error is that of a stream which has failed.
// u is nil unless the body of the request streams.
func (h *handler) respond(w http.ResponseWriter, r *http.Request, resp *js.Response,
	u *upload) error {
	if resp.Stream != nil {
		defer resp.Stream.Close()
	}
	header := w.Header()
	copyHeader(header, resp.Header)
	c := h.negotiate(header, r, resp)
	if c == zipped && resp.Stream == nil && r.Method != http.MethodHead {
		resp.Body, c = zipWhole(resp.Body), unchanged
	}
	setLength(header, r.Method, resp, c)
	// After a success a client goes on sending. curl 7 stops reading when it has the declared
	// length, so it would never learn that it may send more.
	if resp.Status < http.StatusMultipleChoices && u.isOpenStream() {
		header.Del("Content-Length")
	}
	w.WriteHeader(resp.Status)
	switch {
	case r.Method == http.MethodHead || !hasBody(resp):
		return nil
	case c == unchanged && resp.Stream == nil:
		_, _ = w.Write(resp.Body) // after an error the client has left
		return nil
	}
	rc := http.NewResponseController(w)
	if rc.Flush() != nil { // the first piece may be long in coming
		return nil
	}
	switch c {
	case unchanged:
		return sendPieces(r.Context(), w, rc.Flush, resp.Stream.Borrow)
	case zipped:
		z, release := h.openCompressor(w)
		defer release()
		err := sendPieces(r.Context(), z, func() error {
			if err := z.Flush(); err != nil {
				return err
			}
			return rc.Flush()
		}, resp.Stream.Borrow)
		if err == nil {
			_ = z.Close()
		}
		return err
	}
	return sendDecoded(r.Context(), w, rc.Flush, resp, c)
}

// sendPieces sends each piece as soon as next has returned it. After an error of a write the client
// has left, which is no failure of the stream.
func sendPieces(ctx context.Context, to io.Writer, flush func() error,
	next func(context.Context) ([]byte, error)) error {
	for {
		piece, end := next(ctx)
		if end != nil && end != io.EOF {
			return end
		}
		if _, err := to.Write(piece); err != nil || end != nil || flush() != nil {
			return nil
		}
	}
}

func sendDecoded(ctx context.Context, to io.Writer, flush func() error, resp *js.Response,
	c change) error {
	var from io.Reader = bytes.NewReader(resp.Body)
	if resp.Stream != nil {
		from = &streamReader{ctx: ctx, stream: resp.Stream}
	}
	plain, err := decode(from, c)
	if err == io.EOF { // the body is empty
		return nil
	} else if err != nil {
		return err
	}
	buffer := make([]byte, 32<<10)
	return sendPieces(ctx, to, flush, func(context.Context) ([]byte, error) {
		n, err := plain.Read(buffer)
		return buffer[:n], err
	})
}

// streamReader reads a Stream.
type streamReader struct {
	ctx    context.Context
	stream *js.Stream
	piece  []byte
	end    error
}

func (s *streamReader) Read(p []byte) (int, error) {
	for len(s.piece) == 0 {
		if s.end != nil {
			return 0, s.end
		}
		s.piece, s.end = s.stream.Borrow(s.ctx)
	}
	n := copy(p, s.piece)
	s.piece = s.piece[n:]
	return n, nil
}

func hasBody(resp *js.Response) bool { return resp.Stream != nil || resp.Body != nil }

// findLength returns the length of a body, or -1 if that is unknown.
func findLength(resp *js.Response) int64 {
	if resp.Stream != nil {
		return resp.Stream.Length()
	}
	return int64(len(resp.Body))
}

// copyHeader sets the headers of a response as workerd does.
func copyHeader(to, from http.Header) {
	for name, values := range from {
		switch name {
		case "Connection", "Keep-Alive", "Proxy-Connection", "Trailer", "Transfer-Encoding",
			"Upgrade":
		default:
			to[name] = values
		}
	}
	if to["Content-Type"] == nil {
		to["Content-Type"] = nil // or net/http guesses one, and may make a page of a user's upload
	}
}

func setLength(h http.Header, method string, resp *js.Response, c change) {
	length := findLength(resp)
	if length < 0 && h["X-Accel-Buffering"] == nil {
		h["X-Accel-Buffering"] = []string{"no"} // or nginx holds events back until a buffer is full
	}
	switch {
	case c == unchanged && method == http.MethodHead &&
		(h["Content-Length"] != nil || !hasBody(resp)):
	case length < 0 || c != unchanged || resp.Status == http.StatusNoContent ||
		resp.Status == http.StatusNotModified:
		h.Del("Content-Length")
	default:
		h["Content-Length"] = []string{strconv.FormatInt(length, 10)}
	}
}

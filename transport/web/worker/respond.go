package worker

import (
	"compress/gzip"
	"io"
	"net/http"
	"strconv"

	"github.com/ringfence/ringfence/actor/js"
)

// respond sends a response, and closes its stream. The error is that of a stream which has failed.
func respond(w http.ResponseWriter, r *http.Request, resp *js.Response) error {
	if resp.Stream != nil {
		defer resp.Stream.Close()
	}
	zips := setHeader(w.Header(), r.Method, resp)
	w.WriteHeader(resp.Status)
	if r.Method == http.MethodHead || resp.Stream == nil && resp.Body == nil {
		return nil
	}
	var to io.Writer = w
	var z *gzip.Writer
	if zips {
		z = gzip.NewWriter(w)
		to = z
	}
	// After an error of a write the client has left, and net/http closes the connection.
	piece, rc := resp.Body, http.NewResponseController(w)
	for last := resp.Stream == nil; ; {
		if _, err := to.Write(piece); err != nil {
			return nil
		}
		if last {
			break
		}
		if zips && z.Flush() != nil || rc.Flush() != nil {
			return nil
		}
		var err error
		if piece, err = resp.Stream.Borrow(r.Context()); err != nil && err != io.EOF {
			return err
		}
		last = err != nil
	}
	if zips {
		_ = z.Close()
	}
	return nil
}

// setHeader sets the headers of a response as workerd does, and reports whether to apply gzip.
func setHeader(h http.Header, method string, resp *js.Response) (zips bool) {
	for name, values := range resp.Header {
		switch name {
		case "Connection", "Keep-Alive", "Trailer", "Transfer-Encoding", "Upgrade":
		default:
			h[name] = values
		}
	}
	if h["Content-Type"] == nil {
		h["Content-Type"] = nil // or net/http guesses one, and may make a page of a user's upload
	}
	hasBody := resp.Stream != nil || resp.Body != nil
	if !resp.Encoded {
		encoding := h.Get("Content-Encoding")
		if zips = encoding == "gzip" && hasBody; encoding == "br" {
			h.Del("Content-Encoding") // we have no Brotli, and every client can read plain bytes
		}
	}
	length := int64(len(resp.Body))
	if resp.Stream != nil {
		length = resp.Stream.Length()
	}
	switch {
	case method == http.MethodHead && (h["Content-Length"] != nil || !hasBody):
	case length < 0 || zips || resp.Status == http.StatusNoContent ||
		resp.Status == http.StatusNotModified:
		h.Del("Content-Length")
	default:
		h["Content-Length"] = []string{strconv.FormatInt(length, 10)}
	}
	return zips
}

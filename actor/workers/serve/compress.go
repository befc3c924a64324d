package serve

import (
	"bytes"
	"io"
	"net/http"
	"strings"
	"sync"

	"github.com/andybalholm/brotli"
	"github.com/klauspost/compress/gzip"

	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/serve/internal/coding"
)

const (
	// leastCompressed is the size below which a body fits one packet anyway.
	leastCompressed = 512
	// A compressor holds about 1 MiB until its client has read all. Further streams are compressed
	// piece by piece, which saves less and holds nothing.
	maxCompressors = 64
	gzipLevel      = 5
)

// change is what the port does to the bytes of a body.
type change uint8

const (
	unchanged change = iota
	zipped
	unzipped
	unbrotlied
)

// negotiate fits the header of a response to the client's Accept-Encoding. It may replace the body
// of an asset by its compressed copy.
func (h *handler) negotiate(header http.Header, r *http.Request, resp *js.Response) change {
	accepted, named := r.Header["Accept-Encoding"], header.Get("Content-Encoding")
	refuses := func() bool { return accepted != nil && coding.Weigh(accepted, named) == 0 }
	fixed := resp.Status == http.StatusPartialContent || header["Content-Range"] != nil ||
		coding.ForbidsChange(header["Cache-Control"])
	switch {
	case !hasBody(resp):
		if resp.Status == http.StatusNotModified && !fixed &&
			coding.Shrinks(header.Get("Content-Type")) {
			addVary(header)
		}
		return unchanged
	case resp.Encoded && (named == coding.Gzip || named == coding.Brotli) && !fixed:
		addVary(header)
		if !refuses() {
			return unchanged
		}
		markChanged(header, "")
		if named == coding.Gzip {
			return unzipped
		}
		return unbrotlied
	case resp.Encoded:
		return unchanged
	case named == coding.Gzip: // the Worker asks for it, as in workerd
		addVary(header)
		if !refuses() {
			return zipped
		}
		header.Del("Content-Encoding")
		return unchanged
	case named == coding.Brotli: // too slow for each response; gzip may take its place
		header.Del("Content-Encoding")
	case named != "":
		return unchanged
	}
	if n := findLength(resp); fixed || 0 <= n && n < leastCompressed ||
		!coding.Shrinks(header.Get("Content-Type")) {
		return unchanged
	}
	// Whoever asks with HEAD wants to know the length of the file.
	addVary(header)
	if r.Method == http.MethodHead || h.swapAsset(header, r, resp) ||
		coding.Choose(accepted, coding.Gzip) == "" || isProvoked(r) {
		return unchanged
	}
	markChanged(header, coding.Gzip)
	return zipped
}

// isProvoked reports whether another site has made a browser send r with the visitor's credentials.
// The response is then not compressed. Otherwise that site could put guesses into the URL, and tell
// from the response's length which of them matches a secret in the page (BREACH).
func isProvoked(r *http.Request) bool {
	if r.Header.Get("Sec-Fetch-Site") != "cross-site" {
		return false
	}

	// A browser never adds a bearer token by itself.
	scheme, _, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	return r.Header["Cookie"] != nil || scheme != "" && !strings.EqualFold(scheme, "Bearer")
}

// swapAsset reports whether the body is an asset. If so, it replaces it by the compressed copy that
// the runtime keeps, if there is one.
func (h *handler) swapAsset(header http.Header, r *http.Request, resp *js.Response) bool {
	best := coding.Choose(r.Header["Accept-Encoding"], coding.Brotli, coding.Gzip)
	if best == "" {
		return false
	}
	body, ok := h.Runtime.CompressAsset(r.Context(), resp, best)
	if ok && len(body) < len(resp.Body) {
		resp.Body = body
		markChanged(header, best)
	}
	return ok
}

// markChanged gives a response another coding than its Worker has sent. Its bytes differ then, so a
// client must not combine them with a range of the original.
func markChanged(header http.Header, to string) {
	header.Del("Content-Encoding")
	if to != "" {
		header["Content-Encoding"] = []string{to}
	}
	if tag := header.Get("Etag"); tag != "" && !strings.HasPrefix(tag, "W/") {
		header["Etag"] = []string{"W/" + tag}
	}
	header.Del("Accept-Ranges")
}

// addVary keeps a cache from giving one client the coding of another.
func addVary(header http.Header) {
	all := strings.Join(header["Vary"], ", ")
	switch {
	case all == "":
		header["Vary"] = []string{"Accept-Encoding"}
	case all != "*" && !strings.Contains(strings.ToLower(all), "accept-encoding"):
		header["Vary"] = []string{all + ", Accept-Encoding"}
	}
}

var compressors = sync.Pool{New: func() any {
	z, _ := gzip.NewWriterLevel(nil, gzipLevel) // the level is valid
	return z
}}

// zipWhole compresses a complete body.
func zipWhole(body []byte) []byte {
	out := bytes.NewBuffer(make([]byte, 0, len(body)/3+64))
	z := compressors.Get().(*gzip.Writer)
	z.Reset(out)
	_, _ = z.Write(body) // a Buffer does not fail
	_ = z.Close()
	z.Reset(nil)
	compressors.Put(z)
	return out.Bytes()
}

// openCompressor returns the compressor for a stream. Call release when it is not used any more.
func (h *handler) openCompressor(w io.Writer) (z *gzip.Writer, release func()) {
	if h.compressing.Add(1) > maxCompressors {
		h.compressing.Add(-1)
		z, _ = gzip.NewWriterLevel(w, gzip.StatelessCompression) // the level is valid
		return z, func() {}
	}
	z = compressors.Get().(*gzip.Writer)
	z.Reset(w)
	return z, func() {
		z.Reset(nil)
		compressors.Put(z)
		h.compressing.Add(-1)
	}
}

// decode returns the plain bytes of a body that its client cannot decode.
func decode(from io.Reader, c change) (io.Reader, error) {
	if c == unbrotlied {
		return brotli.NewReader(from), nil
	}
	return gzip.NewReader(from)
}

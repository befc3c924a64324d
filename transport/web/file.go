package web

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"net/http"
	"time"
)

// file is a static document, served with an ETag.
type file struct {
	contentType, tag string
	body             []byte
}

func newFile(contentType string, body []byte) *file {
	return &file{contentType, fmt.Sprintf(`"%x"`, sha256.Sum256(body))[:33] + `"`, body}
}

func (f *file) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if !allow(w, r, http.MethodGet, http.MethodHead) {
		return
	}
	h := w.Header()
	h.Set("Content-Type", f.contentType)
	h.Set("Cache-Control", "no-cache") // caches must revalidate the ETag
	h.Set("ETag", f.tag)
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(f.body))
}

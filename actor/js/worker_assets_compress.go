package js

import (
	"bytes"
	"context"
	"io"

	"github.com/andybalholm/brotli"
	"github.com/klauspost/compress/gzip"
)

// An asset is compressed when a visitor first asks for it, and that visitor waits. Brotli's higher
// levels would take seconds for a large script, and save a few per cent.
const (
	assetBrotliLevel = 5
	assetGzipLevel   = 7
	assetCompressors = 2 // at once; each takes a CPU and up to 30 MiB
)

// servedAsset is the whole content of a file that a response has.
type servedAsset struct {
	hash    string
	content []byte
}

// CompressAsset returns the body of resp in the coding "br" or "gzip", if that body is a static
// asset. The result stays in the cache of assets. Do not change it.
func (rt *Runtime) CompressAsset(ctx context.Context, resp *Response,
	coding string) ([]byte, bool) {
	if resp.asset == "" {
		return nil, false
	}
	body, err := rt.files.Get(ctx, resp.asset+codingMark+coding)
	return body, err == nil // the caller still has the plain file
}

// codingMark separates a hash from a coding in a key of the cache.
const codingMark = "."

func (r *assetReader) compressFile(ctx context.Context, hash, coding string) ([]byte, error) {
	plain, err := r.cache.Get(ctx, hash)
	if err != nil {
		return nil, err
	}
	select {
	case r.compressors <- struct{}{}:
		defer func() { <-r.compressors }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	var out bytes.Buffer
	var z io.WriteCloser
	if coding == "br" {
		z = brotli.NewWriterLevel(&out, assetBrotliLevel)
	} else {
		z, _ = gzip.NewWriterLevel(&out, assetGzipLevel) // the level is valid
	}
	_, _ = z.Write(plain) // a Buffer does not fail
	_ = z.Close()
	return bytes.Clone(out.Bytes()), nil // without the spare capacity, which is not charged
}

// recognizeAsset notes in resp if body is the asset that the Worker has fetched last. Frameworks
// pass all their files on in this way, and each would otherwise be compressed for each request.
func (r *request) recognizeAsset(resp *Response, body []byte) bool {
	a := r.asset.Load()
	if a == nil || !bytes.Equal(a.content, body) {
		return false
	}
	resp.Body, resp.asset = a.content, a.hash
	return true
}

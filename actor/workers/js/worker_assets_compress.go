package js

import (
	"bytes"
	"context"
	"errors"
	"io"

	"github.com/andybalholm/brotli"
	"github.com/klauspost/compress/gzip"
)

// An asset is compressed when a visitor first asks for it. That visitor waits only for a small one.
// Brotli's higher levels would take seconds for a large script, and save a few per cent.
const (
	assetBrotliLevel = 5
	assetGzipLevel   = 7
	// So many run at once for large files, and as many for the others, or a page would wait for
	// downloads that take seconds each. One takes a CPU and up to 30 MiB.
	assetCompressors = 2
	largeAsset       = 1 << 20
)

// servedAsset is the whole content of a file that a response has.
type servedAsset struct {
	hash    string
	content []byte
}

// CompressAsset returns the body of resp in the coding "br" or "gzip", if that body is a static
// asset. The result stays in the cache of assets. Do not change it.
//
// It returns the plain body while a large one is being compressed, if time or memory is short, or
// if ctx ends. The caller must send that: if each request compressed the file by itself then, a
// crowd would escape all bounds.
func (rt *Runtime) CompressAsset(ctx context.Context, resp *Response,
	coding string) ([]byte, bool) {
	if resp.asset == "" {
		return nil, false
	}

	key := resp.asset + codingMark + coding
	if len(resp.Body) > largeAsset && !rt.files.Prepare(key) {
		return resp.Body, true
	}
	body, err := rt.files.Get(ctx, key)
	if err != nil {
		return resp.Body, true
	}
	return body, true
}

// codingMark separates a hash from a coding in a key of the cache.
const codingMark = "."

var errFillsCache = errors.New("the cache of assets is too small for a compressed copy")

func (r *assetReader) compressFile(ctx context.Context, hash, coding string) ([]byte, error) {
	plain, err := r.cache.Get(ctx, hash)
	if err != nil {
		return nil, err
	}
	// Such a file and its copy would push each other out, and each request would compress it anew.
	if len(plain) > r.size/4 {
		return nil, errFillsCache
	}
	slots := r.findCompressors(len(plain))
	select {
	case slots <- struct{}{}:
		defer func() { <-slots }()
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

func (r *assetReader) findCompressors(size int) chan struct{} {
	if size > largeAsset {
		return r.largeCompressors
	}
	return r.smallCompressors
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

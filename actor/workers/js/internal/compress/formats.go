package compress

import (
	"bytes"
	"compress/flate"
	"compress/gzip"
	"compress/zlib"
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/andybalholm/brotli"
	"github.com/klauspost/compress/zstd"
)

// maxZstdWindow is the window that RFC 9659 requires of a decoder.
const maxZstdWindow = 8 << 20

var (
	gzipMagic = []byte{0x1f, 0x8b}
	errMethod = errors.New("unknown compression method")
)

// findExcessError returns the error for data after the end, which package brotli does not export.
var findExcessError = sync.OnceValue(func() error {
	const emptyStream = 0x06
	_, err := io.ReadAll(brotli.NewReader(bytes.NewReader([]byte{emptyStream, 0})))
	return err
})

// decode decodes all input.
func (d *decoder) decode() (err error) {
	defer func() {
		if p := recover(); p != nil { // the VM's guard does not cover this goroutine
			err = fmt.Errorf("cannot decode: %v", p)
		}
	}()
	if !d.await(1) {
		return io.ErrUnexpectedEOF
	}
	var r io.Reader
	switch f := d.format; {
	case f == "gzip", f == "gunzip", f == "unzip" && d.in[0] == gzipMagic[0]:
		return d.decodeGzip()
	case f == "deflate-raw":
		r = flate.NewReaderDict(d, d.dictionary)
	case f == "brotli":
		r = brotli.NewReader(d)
	case f == "zstd": // without concurrency it has no goroutine, and needs no Close
		r, err = zstd.NewReader(d, zstd.WithDecoderConcurrency(1),
			zstd.WithDecoderMaxWindow(maxZstdWindow), zstd.WithDecoderMaxMemory(maxZstdWindow))
	default:
		r, err = zlib.NewReaderDict(d, d.dictionary)
	}
	if err == nil {
		_, err = io.Copy(d, r)
	}
	if d.format == "brotli" && errors.Is(err, findExcessError()) {
		d.in = append(d.in, 0) // stands for the excess, whose length the library does not tell
		return nil
	}
	return err
}

// decodeGzip decodes one member for a DecompressionStream. For Node it goes on until a zero byte.
func (d *decoder) decodeGzip() error {
	var r gzip.Reader
	for buffer := make([]byte, 32<<10); ; {
		if d.await(2) && !bytes.HasPrefix(d.in, gzipMagic) {
			return gzip.ErrHeader
		} else if d.await(3) && d.in[2] != 8 {
			return errMethod
		} else if err := r.Reset(d); err != nil {
			return err
		}
		r.Multistream(false)
		_, err := io.CopyBuffer(d, &r, buffer)
		if err != nil || d.format == "gzip" || !d.await(1) || d.in[0] == 0 {
			return err
		}
	}
}

// describeFault returns the state for the result of decode.
func describeFault(err error) string {
	switch {
	case err == nil:
		return "end"
	case errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, io.EOF):
		return "truncated"
	case errors.Is(err, gzip.ErrHeader), errors.Is(err, zlib.ErrHeader):
		return "header"
	case errors.Is(err, gzip.ErrChecksum), errors.Is(err, zlib.ErrChecksum):
		return "checksum"
	case errors.Is(err, zlib.ErrDictionary):
		return "dictionary"
	case errors.Is(err, errMethod):
		return "method"
	case errors.Is(err, zstd.ErrWindowSizeExceeded), errors.Is(err, zstd.ErrDecoderSizeExceeded):
		return "window"
	}
	return "corrupt"
}

// readBrotliWindow bounds the window of a stream by its first byte: see RFC 7932, section 9.1.
func readBrotliWindow(first byte) int {
	if first&1 == 0 {
		return 1 << 16
	}
	return 1 << (17 + first>>1&7)
}

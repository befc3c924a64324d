package transport

import (
	"io"
	"sync"
)

// growStep limits how much is allocated before the bytes have arrived.
const growStep = 64 << 10

// chunk holds bytes of a body that has no memory of its own yet.
type chunk [growStep]byte

var chunks = sync.Pool{New: func() any { return new(chunk) }}

// readBody reads n bytes, into buf if that is large enough.
func readBody(r io.Reader, n int, buf []byte, progress func()) (_ []byte, err error) {
	if buf = buf[:0]; cap(buf) < n {
		if buf, err = allocateBody(r, n, progress); err != nil {
			return nil, err
		}
	}

	for have := len(buf); have < n; have = len(buf) {
		buf = buf[:min(n, have-have%FramePiece+FramePiece)]
		if err := readPiece(r, buf[have:], len(buf), progress); err != nil {
			return nil, err
		}
	}
	return buf, nil
}

// allocateBody returns the beginning of a body, with capacity for all n bytes. It first reads half
// of a large one, so that a peer cannot take much more memory than it has sent. A buffer that grew
// with the bytes would be as safe, but would allocate and copy the body up to three times.
func allocateBody(r io.Reader, n int, progress func()) ([]byte, error) {
	if n <= growStep {
		return make([]byte, 0, n), nil
	}

	var arrived []*chunk
	defer func() {
		for _, c := range arrived {
			chunks.Put(c)
		}
	}()
	for have := 0; 2*have < n; have += growStep {
		c := chunks.Get().(*chunk)
		arrived = append(arrived, c)
		if err := readPiece(r, c[:], have+growStep, progress); err != nil {
			return nil, err
		}
	}

	body := make([]byte, 0, n)
	for _, c := range arrived {
		body = append(body, c[:]...)
	}
	return body, nil
}

// readPiece fills b with the bytes that end at the offset end of a body.
func readPiece(r io.Reader, b []byte, end int, progress func()) error {
	if _, err := io.ReadFull(r, b); err != nil {
		return unexpected(err)
	}
	if end%FramePiece == 0 {
		progress()
	}
	return nil
}

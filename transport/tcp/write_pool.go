package tcp

import "sync"

// A connection keeps no large buffer, because most are idle. But one that append grows anew for
// each large batch costs four times the batch in copies. So connections share such buffers.

const (
	growingBuffer = keepBuffer / 4 // from so many bytes, a buffer is likely to become large
	largestShared = 4 << 20
)

var largeBuffers sync.Pool // of *[]byte

func releaseLarge(b []byte) {
	if cap(b) <= largestShared {
		largeBuffers.Put(&b)
	}
}

// Grow prepares the buffer that an encode function of [Conn.Send] has got for a payload of n bytes.
// Without it, each large frame allocates a buffer of its own.
func Grow(b []byte, n int) []byte {
	if len(b)+n > keepBuffer && cap(b) <= keepBuffer {
		return moveToLarge(b)
	}
	return b
}

// moveToLarge returns the bytes of b in a shared buffer, if there is one.
func moveToLarge(b []byte) []byte {
	if large, ok := largeBuffers.Get().(*[]byte); ok {
		return append((*large)[:0], b...)
	}
	return b
}

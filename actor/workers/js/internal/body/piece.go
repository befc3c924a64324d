package body

import (
	"bytes"
	"context"
	"io"
)

// This file is for a consumer that wants pieces of a fixed size, and may pause for long between
// them. Unlike Take, it reads next to nothing ahead, and keeps no buffer during a pause. Do not mix
// the two.

// GatherPiece waits until more than n bytes are left to cut, or the source has ended. It returns
// the size of the piece that Cut(n) would return.
func (b *Body) GatherPiece(n int) int {
	b.mu.Lock()
	b.cutting = true
	from := b.cut
	b.mu.Unlock()
	_ = b.ReadAhead(context.Background(), from+int64(n)) // Cut returns the error
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.end != nil && b.end != io.EOF {
		return 0
	}
	return min(n, len(b.gathered))
}

// CountGathered returns how many bytes have arrived and are not cut.
func (b *Body) CountGathered() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.gathered)
}

// NoteSlow makes the piece that is gathering take little more memory than it has filled. Otherwise
// slow senders would fill the budget with room for bytes that are minutes away. It applies
// only below maxPiece, because growing in small steps copies too much from there on.
func (b *Body) NoteSlow() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.end != nil || b.read >= b.wanted || len(b.gathered) >= maxPiece {
		return
	}
	filled := append(make([]byte, 0, len(b.gathered)), b.gathered...)
	b.account.Release(cap(b.gathered) - cap(filled))
	b.gathered, b.slow, b.window = filled, true, min(b.window, tightWindow)
}

// CountUncut returns how many of the declared bytes are left to cut, or a negative number.
func (b *Body) CountUncut() int64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.length - b.cut
}

// Cut hands over up to n gathered bytes, which then count no more in the budget. io.EOF comes with
// the last piece, and any other error in place of a piece.
func (b *Body) Cut(n int) (piece []byte, end error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.end != nil && b.end != io.EOF {
		return nil, b.end
	}
	n = min(n, len(b.gathered))
	piece, rest := b.gathered[:n:n], bytes.Clone(b.gathered[n:])
	b.account.Release(cap(b.gathered) - cap(rest))
	b.gathered, b.cut, b.slow = rest, b.cut+int64(n), false
	if !b.filling {
		b.account.Release(len(b.scratch))
		b.scratch, b.window = nil, firstWindow
	}
	if len(rest) > 0 {
		return piece, nil
	}
	return piece, b.end
}

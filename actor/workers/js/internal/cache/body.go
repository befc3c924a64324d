package cache

import (
	"io"
	"strings"

	"github.com/ringfence/ringfence/actor/workers/js/internal/cache/rules"
)

// blockSize is the length of each block of a body but the last.
const blockSize = 64 << 10

// A body is in blocks, so that it grows without being copied. It never changes after its commit.
type body struct {
	blocks [][]byte
	length int64
}

// append copies a piece, and returns by how many bytes the body's memory has grown.
func (b *body) append(piece []byte) (grown int) {
	for len(piece) > 0 {
		if b.length%blockSize == 0 {
			b.blocks = append(b.blocks, nil)
		}
		last := &b.blocks[len(b.blocks)-1]
		n := min(len(piece), blockSize-len(*last))
		if need := len(*last) + n; need > cap(*last) {
			size := min(max(need, 2*cap(*last)), blockSize)
			grown += size - cap(*last)
			*last = append(make([]byte, 0, size), *last...)
		}

		*last = append(*last, piece[:n]...)
		b.length += int64(n)
		piece = piece[n:]
	}
	return grown
}

// ReadAt implements io.ReaderAt.
func (b body) ReadAt(p []byte, at int64) (n int, _ error) {
	for n < len(p) {
		if at >= b.length {
			return n, io.EOF
		}
		copied := copy(p[n:], b.blocks[at/blockSize][at%blockSize:])
		n += copied
		at += int64(copied)
	}
	return n, nil
}

func (b body) open(parts []rules.Part) io.Reader {
	var all []io.Reader
	for _, p := range parts {
		all = append(all, strings.NewReader(p.Text), io.NewSectionReader(b, p.Start, p.Length))
	}
	return io.MultiReader(all...)
}

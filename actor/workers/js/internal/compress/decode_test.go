package compress

import (
	"bytes"
	"slices"
	"testing"
)

// decodePieces returns up to about 1 MiB of output, and the last state.
func decodePieces(format string, data []byte, size int) (out []byte, state string) {
	d := &decoder{options: options{format: format}, measure: func() func() { return func() {} }}
	defer d.close()
	write := func(piece []byte, f flush) {
		for state = "full"; state == "full" && len(out) < 1<<20; piece = nil {
			p := d.run(piece, f)
			out, state = append(out, p.output...), p.state
		}
	}
	for piece := range slices.Chunk(data, size) {
		write(piece, noFlush)
	}
	write(nil, finish)
	return out, state
}

func FuzzDecodeInAnyPieces(f *testing.F) {
	formats := []string{"gzip", "deflate", "deflate-raw", "brotli", "zstd"}
	for i, format := range formats {
		e := &encoder{options: options{format: format, level: 1, window: 15}}
		f.Add(uint8(i), slices.Concat(e.run([]byte("ring"), fullFlush).output,
			e.run([]byte("fence"), finish).output))
	}
	f.Fuzz(func(t *testing.T, i uint8, data []byte) {
		format := formats[int(i)%len(formats)]
		want, state := decodePieces(format, data, len(data)+1)
		if got, _ := decodePieces(format, data, 1); state == "end" && !bytes.Equal(got, want) {
			t.Errorf("%s: got %q byte by byte, and %q at once", format, got, want)
		}
	})
}

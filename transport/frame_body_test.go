package transport

import (
	"bytes"
	"io"
	"math/rand/v2"
	"runtime"
	"testing"
)

func TestBodiesOutliveTheirChunks(t *testing.T) {
	sizes := []int{growStep + 1, 2 * growStep, 2*growStep + 1, FramePiece, FramePiece + 1,
		2*FramePiece + growStep, 8*FramePiece - 1, 3e6}
	var sent, got [][]byte
	for i, n := range sizes {
		want := make([]byte, n)
		_, _ = rand.NewChaCha8([32]byte{byte(i)}).Read(want) // which never fails
		r, pieces := bytes.NewReader(want), 0
		body, err := readBody(r, n, nil, func() {
			if pieces++; n-r.Len() != pieces*FramePiece {
				t.Errorf("%d bytes: progress %d comes after %d", n, pieces, n-r.Len())
			}
		})
		if err != nil || pieces != n/FramePiece {
			t.Fatalf("%d bytes: progress %d times, %v", n, pieces, err)
		}
		sent, got = append(sent, want), append(got, body)
	}

	for i := range sent {
		if !bytes.Equal(got[i], sent[i]) {
			t.Errorf("the body of %d bytes has changed", len(sent[i]))
		}
	}
}

func TestBodyTakesMemoryOnlyAsItArrives(t *testing.T) {
	const announced = 8 << 20
	for _, sent := range []int{0, 100_000, announced/2 - 1, announced / 2, announced - 1} {
		b := make([]byte, sent)
		n := allocated(func() {
			runtime.GC() // two collections empty the pool
			runtime.GC()
			_, err := readBody(bytes.NewReader(b), announced, nil, func() {})
			if err != io.ErrUnexpectedEOF {
				t.Errorf("%d bytes: %v", sent, err)
			}
		})
		if n > uint64(3*sent+2*growStep) {
			t.Errorf("%d bytes of %d have taken %d", sent, announced, n)
		}
	}
}

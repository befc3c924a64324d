package shard

import (
	"errors"
	"testing"
)

// TestCheckBatchCountsTheLogForm fills batches to the last byte, using fields with one-, two- and
// three-byte length prefixes.
func TestCheckBatchCountsTheLogForm(t *testing.T) {
	room := make([]byte, MaxEncodedBatch+1)
	for _, n := range []int{0, 1, 127, 128, 16383, 16384} {
		field := room[:n:n]
		ws := []Write{{Key: field, Value: field}, {Key: field, Delete: true},
			{Key: field, End: field, Delete: true}}
		var encoded []byte
		for i := range ws {
			encoded = AppendWrite(encoded, &ws[i])
		}
		left := MaxEncodedBatch - len(encoded) - 6 // the kind, an empty key and a four-byte length
		if err := CheckBatch(append(ws, Write{Value: room[:left]})); err != nil {
			t.Errorf("fields of %d bytes, a full batch: %v", n, err)
		}
		if err := CheckBatch(append(ws, Write{Value: room[:left+1]})); !errors.Is(err,
			ErrTooLarge) {
			t.Errorf("fields of %d bytes, one byte more: %v", n, err)
		}
	}
}

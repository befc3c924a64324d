package js

import (
	"bytes"
	"io"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

// FuzzPieces feeds the decoders of pushes and pulls. It also checks that the general decoder
// reads a pulledPiece.
func FuzzPieces(f *testing.F) {
	f.Add(pulledPiece{[]byte("a"), true}.encode())
	f.Add(wrap("m\x00\x00\x00\x00\x00\x00\x00\x00\xffshort", nil))
	f.Add(encodePush(pushMore, 0, "unknown", []byte("a")))
	f.Add(encodePush(pushReview, 1, "unknown", nil))
	rt, v := New(Config{}), new(version)
	defer rt.Close()
	rt.sessions.endPolls() // the fuzzer would take a waiting poll for a hang
	f.Fuzz(func(t *testing.T, data []byte) {
		// The other kinds carry no piece of an upload, and are confirmed even for unknown secrets.
		kind, _, _ := unwrap(data, "")
		ofUpload := kind != pushReview && kind != pushPoll && kind != pushSession
		if reply := rt.servePush(t.Context(), data); ofUpload && reply[0] != packedNo {
			t.Error("a push without an upload is accepted")
		}
		if piece, _ := v.decodePiece(data); len(piece) > len(data) {
			t.Errorf("%d bytes give a piece of %d", len(data), len(piece))
		}
		result, err := decodeResult(string(callPull), pulledPiece{data, true}.encode())
		if err != nil || !bytes.Equal(engine.Args(result.([]any)).List(1).Bytes(0), data) {
			t.Errorf("got %v, %v", result, err)
		}
	})
}

func TestAMissingPieceEndsAnUpload(t *testing.T) {
	from, to := io.Pipe()
	a := &arrival{to: to, lost: errUploadLost, silent: time.NewTimer(time.Hour)}
	taken := a.add(pushLast, 1, nil)
	if _, err := io.ReadAll(from); taken || err != errUploadLost {
		t.Errorf("taken: %v; the reader gets %v", taken, err)
	}
}

package transport

import (
	"bufio"
	"bytes"
	"errors"
	"slices"
	"testing"
)

func skip(frame []byte) (h Header, body []byte, found bool, err error) {
	br := bufio.NewReaderSize(bytes.NewReader(frame), 64<<10)
	p, found := FindPayload(br)
	if found {
		h, body, err = SkipPayload(br, anyLimit, p, func() {})
	}
	return h, body, found, err
}

func TestSkippedRequestKeepsItsOtherFieldsAndItsChecksum(t *testing.T) {
	sent := Request{Name: "deploy", Body: make([]byte, 1<<20), PatienceMillis: 9000}
	frame := AppendFrame(nil, Header{Kind: KindRequest, ID: 7}, AppendRequest(nil, &sent))

	h, body, _, err := skip(frame)
	var q Request
	if err := errors.Join(err, DecodeRequest(body, &q)); err != nil || h.ID != 7 ||
		h.Flags != FlagSkipped || q.Name != sent.Name || len(q.Body) > 0 || q.PatienceMillis != 9000 {
		t.Errorf("got %+v and %+v, %v", h, q, err)
	}

	frame[len(frame)/2]++
	if _, _, _, err := skip(frame); !errors.Is(err, ErrChecksum) {
		t.Errorf("a damaged payload: got %v", err)
	}
}

func FuzzSkipPayload(f *testing.F) {
	f.Add([]byte("\x92\xa1a\xc6\x00\x01\x00\x00"), []byte{1})
	f.Fuzz(func(t *testing.T, before, after []byte) {
		sent := slices.Concat(before, make([]byte, 64<<10), after)
		_, body, found, err := skip(AppendFrame(nil, Header{Kind: KindCall}, sent))
		if found && (err != nil || len(body) > maxBeforePayload+maxAfterPayload) {
			t.Errorf("%d of %d bytes are kept: %v", len(body), len(sent), err)
		}
	})
}

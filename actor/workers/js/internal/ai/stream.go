package ai

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
)

// maxEvent is the size of the largest line of a stream.
const maxEvent = 1 << 20

var errCutOff = errors.New("the AI server has ended its stream before the answer was complete")

// stream converts server-sent events, one for each read. Its reader may parse each chunk alone, as
// Cloudflare's examples do.
type stream struct {
	io.Closer
	lines       *bufio.Scanner
	keepsFormat bool
	hideKey     func(string) string

	rest     []byte // of the current event
	finished bool   // the model has said why it stops
	calls    numbering
	err      error
}

func newStream(body io.ReadCloser, t *task, hideKey func(string) string) *stream {
	s := &stream{Closer: body, lines: bufio.NewScanner(body), keepsFormat: t.keepsFormat,
		hideKey: hideKey}
	s.lines.Buffer(nil, maxEvent)
	return s
}

func (s *stream) Read(p []byte) (int, error) {
	for len(s.rest) == 0 {
		if s.err != nil {
			return 0, s.err
		}
		var data []byte
		if data, s.err = s.readEvent(); data != nil {
			s.rest = fmt.Appendf(nil, "data: %s\n\n", data)
		}
	}
	n := copy(p, s.rest)
	s.rest = s.rest[n:]
	return n, nil
}

const done = "[DONE]"

// readEvent returns the data of the next event, or nil for a line without any. A stream that breaks
// off must fail, or half an answer would pass for a whole one.
func (s *stream) readEvent() ([]byte, error) {
	if !s.lines.Scan() {
		switch err := s.lines.Err(); {
		case errors.Is(err, bufio.ErrTooLong):
			return nil, fmt.Errorf("the AI server has sent an event of over %d MiB; run the "+
				"model without stream", maxEvent>>20)
		case err == nil && s.finished:
			return []byte(done), io.EOF
		default:
			return nil, cmp.Or(err, errCutOff)
		}
	}
	data, isData := bytes.CutPrefix(s.lines.Bytes(), []byte("data:"))
	if cause, isError := bytes.CutPrefix(s.lines.Bytes(), []byte("error:")); isError {
		// llama.cpp has a field of its own, and then ends the stream as if all were well.
		return nil, s.describeFailure(cmp.Or(readError(fmt.Appendf(nil, `{"error":%s}`, cause)),
			string(cause)))
	}
	var c completion
	switch data = bytes.TrimSpace(data); {
	case readError(data) != "": // some proxies pass it on without a field
		return nil, s.describeFailure(readError(data))
	case !isData || len(data) == 0:
		return nil, nil
	case string(data) == done:
		return data, io.EOF
	case json.Unmarshal(data, &c) != nil:
		if !s.lines.Scan() {
			return nil, cmp.Or(s.lines.Err(), errCutOff)
		}
		return nil, errFormat
	}
	s.finished = s.finished || len(c.Choices) > 0 && c.Choices[0].FinishReason != ""
	data = s.calls.repairEvent(data, &c)
	if s.keepsFormat {
		return data, nil
	}
	return json.Marshal(convertEvent(&c))
}

func (s *stream) describeFailure(cause string) error {
	return fmt.Errorf("the AI server has failed: %.500s", s.hideKey(cause))
}

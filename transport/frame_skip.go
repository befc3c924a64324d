package transport

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"io"

	"github.com/ringfence/ringfence/actor/codec/msgpack"
)

// FlagSkipped marks a call or request whose payload the receiver has discarded for lack of memory.
// It is never sent.
const FlagSkipped uint16 = 2

// Bounds of the fields before and after the payload of a call or request.
const (
	maxBeforePayload = 4 << 10
	maxAfterPayload  = 256 << 10
)

// payloadTag begins a byte string of more than 64 KiB. Four bytes of length follow.
const payloadTag = 0xc6

// Payload is the place of a call's argument, or of a request's body, in its frame.
type Payload struct{ start, size int }

// FindPayload reports whether the next frame is a call or request that consists almost entirely of
// its payload. It consumes nothing. The frame must be longer than 64 KiB.
func FindPayload(br *bufio.Reader) (p Payload, ok bool) {
	b, err := br.Peek(HeaderSize + maxBeforePayload)
	if err != nil || FrameKind(b) != KindCall && FrameKind(b) != KindRequest {
		return p, false
	}

	rest := b[HeaderSize:]
	for len(rest) >= 5 && rest[0] != payloadTag {
		h, err := msgpack.ReadHeader(rest)
		if err != nil {
			return p, false
		}
		rest = rest[h.End:]
	}
	if len(rest) < 5 {
		return p, false
	}

	p = Payload{len(b) - len(rest) + 5, int(binary.BigEndian.Uint32(rest[1:]))}
	after := FrameSize(b) - p.start - p.size
	return p, after >= 0 && after <= maxAfterPayload
}

// SkipPayload is ReadPacedFrame for a frame whose payload FindPayload has found. It returns the
// frame with an empty payload and FlagSkipped. So the receiver can refuse this one call in its
// place among the others, and need not close their connection.
func SkipPayload(br *bufio.Reader, limit func(Kind) int, p Payload,
	progress func()) (Header, []byte, error) {
	h, b, err := peekHeader(br, limit)
	if err != nil {
		return h, nil, err
	}
	h.Flags |= FlagSkipped
	size, sum := FrameSize(b), binary.LittleEndian.Uint32(b[4:])

	crc := crc32.New(castagnoli)
	var body bytes.Buffer
	kept := io.MultiWriter(crc, &body)
	for _, part := range []struct {
		to   io.Writer
		size int
	}{
		{io.Discard, 8}, // the length and the checksum
		{crc, HeaderSize - 8},
		{kept, p.start - HeaderSize},
		{crc, p.size},
		{kept, size - p.start - p.size},
	} {
		for left := part.size; left > 0; left -= FramePiece {
			if _, err := io.CopyN(part.to, br, int64(min(left, FramePiece))); err != nil {
				return h, nil, unexpected(err)
			}
			progress()
		}
	}
	if crc.Sum32() != sum {
		return h, nil, ErrChecksum
	}

	binary.BigEndian.PutUint32(body.Bytes()[p.start-HeaderSize-4:], 0)
	return h, body.Bytes(), nil
}

package transport

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"

	"github.com/ringfence/ringfence/ring"
)

// HeaderSize is the length of the header before a body. All numbers are little endian:
//
//	0   length of the body u32
//	4   crc32c of all that follows u32
//	8   version u8
//	9   kind u8
//	10  flags u16
//	12  id u64
//	20  epoch u64
const HeaderSize = 28

// FrameVersion is the version of the frame's layout.
const FrameVersion = 1

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Errors of ReadFrame. After any of them the connection is unusable, because the start of the next
// frame is unknown.
var (
	ErrFrameVersion = errors.New("transport: frame of an unknown version")
	ErrFrameTooLong = errors.New("transport: frame is too long")
	ErrChecksum     = errors.New("transport: frame's checksum does not match")
)

// AppendHeader appends the header of a frame. Append the body next, and then call FinishFrame to
// set length and checksum.
func AppendHeader(dst []byte, h Header) []byte {
	var b [HeaderSize]byte
	b[8], b[9] = FrameVersion, byte(h.Kind)
	binary.LittleEndian.PutUint16(b[10:], h.Flags)
	binary.LittleEndian.PutUint64(b[12:], h.ID)
	binary.LittleEndian.PutUint64(b[20:], uint64(h.Epoch))
	return append(dst, b[:]...)
}

// FinishFrame sets the length and checksum of a frame that AppendHeader began. The slice must hold
// exactly one frame.
func FinishFrame(frame []byte) {
	binary.LittleEndian.PutUint32(frame, uint32(len(frame)-HeaderSize))
	binary.LittleEndian.PutUint32(frame[4:], crc32.Checksum(frame[8:], castagnoli))
}

// AppendFrame appends a whole frame. It copies the body.
func AppendFrame(dst []byte, h Header, body []byte) []byte {
	start := len(dst)
	dst = append(AppendHeader(dst, h), body...)
	FinishFrame(dst[start:])
	return dst
}

// FrameSize returns the length of the whole frame that has this header.
func FrameSize(header []byte) int { return HeaderSize + int(binary.LittleEndian.Uint32(header)) }

// FrameKind returns the kind of the frame that has this header.
func FrameKind(header []byte) Kind { return Kind(header[9]) }

// FlagIdle marks a KindGoAway that closes one idle connection while the node keeps running.
const FlagIdle uint16 = 1

// ReadFrame reads one frame. limit returns the longest body allowed for a kind, or 0 to refuse the
// kind. The body is read into buf if that is large enough. Otherwise it goes into new memory, which
// is allocated only when half of the body has arrived, because the length in the header cannot be
// trusted. ReadFrame returns io.EOF only between frames.
func ReadFrame(br *bufio.Reader, limit func(Kind) int, buf []byte) (Header, []byte, error) {
	return ReadPacedFrame(br, limit, buf, func() {})
}

// FramePiece is how many bytes of a frame are read or written under one time limit.
const FramePiece = 256 << 10

// ReadPacedFrame is ReadFrame, and calls progress after each FramePiece bytes of the body.
func ReadPacedFrame(br *bufio.Reader, limit func(Kind) int, buf []byte,
	progress func()) (Header, []byte, error) {
	h, b, err := peekHeader(br, limit)
	if err != nil {
		return h, nil, err
	}
	length, sum := binary.LittleEndian.Uint32(b), binary.LittleEndian.Uint32(b[4:])
	crc := crc32.Checksum(b[8:HeaderSize], castagnoli)
	if _, err := br.Discard(HeaderSize); err != nil {
		return h, nil, err
	}

	body, err := readBody(br, int(length), buf, progress)
	if err != nil {
		return h, nil, err
	}
	if crc32.Update(crc, castagnoli, body) != sum {
		return h, nil, ErrChecksum
	}
	return h, body, nil
}

// peekHeader checks the next header, and returns it with its bytes.
func peekHeader(br *bufio.Reader, limit func(Kind) int) (h Header, _ []byte, _ error) {
	b, err := br.Peek(HeaderSize)
	if err != nil {
		if len(b) > 0 && errors.Is(err, io.EOF) {
			err = io.ErrUnexpectedEOF
		}
		return h, nil, err
	}
	if b[8] != FrameVersion {
		return h, nil, fmt.Errorf("%w %d; this side speaks version %d", ErrFrameVersion, b[8],
			FrameVersion)
	}

	h = Header{
		Kind:  FrameKind(b),
		Flags: binary.LittleEndian.Uint16(b[10:]),
		ID:    binary.LittleEndian.Uint64(b[12:]),
		Epoch: ring.Epoch(binary.LittleEndian.Uint64(b[20:])),
	}
	length := binary.LittleEndian.Uint32(b)
	if l := limit(h.Kind); int64(length) > int64(l) {
		return h, nil, fmt.Errorf("%w: kind %d with %d bytes, at most %d are allowed here",
			ErrFrameTooLong, h.Kind, length, l)
	}
	return h, b, nil
}

func unexpected(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}

// BodyLimit returns the longest body of a kind on a connection of a purpose. 0 means that the kind
// is not allowed there.
func BodyLimit(p Purpose, k Kind) int {
	switch k {
	case KindHello, KindHelloReply, KindError, KindGoAway:
		return MaxHelloBody
	case KindRaft:
		if p == PurposeRaft {
			return MaxRaftBody
		}
	case KindChunk:
		if p == PurposeBulk {
			return MaxBulkBody
		}
		if p == PurposeRelay {
			return MaxRelayBody
		}
	case KindCall, KindReply:
		if p == PurposeCalls {
			return MaxCallBody
		}
	// These are requests, and kinds of later versions. The latter are answered with KindError and
	// must not end the connection.
	default:
		switch {
		case p == PurposeBulk:
			return MaxBulkBody
		case p == PurposeCalls:
			return MaxCallBody
		case p == PurposeSockets:
			return MaxSocketsBody
		case p == PurposeRaft && k > KindGoAway:
			return MaxRaftBody
		}
	}
	return 0
}

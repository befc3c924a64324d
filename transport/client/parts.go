package client

import (
	"encoding/binary"
	"errors"

	"github.com/ringfence/ringfence/transport"
)

// maxPartial bounds the results that are arriving in parts. A node sends one of each size class.
const maxPartial = 16

var errPart = errors.New("a part does not fit its result")

// replyParts has the beginnings of large results, by frame ID: see transport.KindReplyPart.
type replyParts map[uint64][]byte

func callHeader(id uint64) transport.Header {
	return transport.Header{Kind: transport.KindCall, Flags: transport.FlagTakesParts, ID: id}
}

func (p *replyParts) add(id uint64, body []byte) error {
	if len(body) < 4 {
		return errPart
	}
	size, part := binary.LittleEndian.Uint32(body), body[4:]

	result := (*p)[id]
	if result == nil && size <= transport.MaxCallBody && len(*p) < maxPartial {
		result = make([]byte, 0, size)
	}
	if result == nil || len(result)+len(part) > cap(result) {
		return errPart
	}

	if *p == nil {
		*p = replyParts{}
	}
	(*p)[id] = append(result, part...)
	return nil
}

// finish returns the whole result that ends with last.
func (p replyParts) finish(id uint64, last []byte) []byte {
	if len(p) == 0 || p[id] == nil {
		return last
	}
	defer delete(p, id)
	return append(p[id], last...)
}

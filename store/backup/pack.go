package backup

import (
	"crypto/sha256"
	"fmt"
	"sync"

	"github.com/klauspost/compress/zstd"

	"github.com/ringfence/ringfence/store/shard"
)

// Packed is writes in the form of a section. Raw is 0 if there are none.
type Packed struct {
	Data []byte `msgpack:"data"`
	Raw  int    `msgpack:"raw"` // size when unpacked
}

// Packer makes sections. The node that reads the writes packs them, so that the writer's node only
// passes them on. The zero value is ready, and safe for concurrent use.
type Packer struct {
	mu  sync.Mutex
	z   *zstd.Encoder
	raw []byte
}

// Pack packs writes, in their order.
func (p *Packer) Pack(ws []shard.Write) (_ Packed, err error) {
	if len(ws) == 0 {
		return Packed{}, nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.z == nil {
		p.z, err = zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest),
			zstd.WithEncoderConcurrency(1), zstd.WithEncoderCRC(false), zstd.WithWindowSize(1<<20))
		if err != nil {
			return Packed{}, err
		}
	}
	p.raw = p.raw[:0]
	for i := range ws {
		p.raw = shard.AppendWrite(p.raw, &ws[i])
	}
	if len(p.raw) > maxSection {
		return Packed{}, fmt.Errorf("a section of %d bytes; at most %d fit", len(p.raw), maxSection)
	}
	return Packed{Data: p.z.EncodeAll(p.raw, nil), Raw: len(p.raw)}, nil
}

// unpacker reads sections, on one goroutine.
type unpacker struct{ z *zstd.Decoder }

// batchWrites bounds the writes that are decoded at once. A write of 2 bytes takes 80 in memory.
const batchWrites = 4096

// unpack checks a section of the file at path, and yields its writes. The receiver may keep them.
func (u *unpacker) unpack(path string, s *section, data []byte,
	yield func([]shard.Write) error) (err error) {
	if u.z == nil {
		u.z, err = zstd.NewReader(nil, zstd.WithDecoderConcurrency(1),
			zstd.WithDecoderMaxMemory(maxSection), zstd.WithDecodeAllCapLimit(true))
		if err != nil {
			return err
		}
	}
	if int64(len(data)) < s.Size {
		return &fileError{path, errCut}
	}
	if sha256.Sum256(data) != s.Hash {
		return &fileError{path, damaged("a section of shard %d has a wrong hash", s.Shard)}
	}
	if data, err = s.cipher.openAt(s.Offset, data); err != nil {
		return &fileError{path, err}
	}
	raw, err := u.z.DecodeAll(data, make([]byte, 0, s.Raw))
	if err != nil || len(raw) != s.Raw {
		return &fileError{path, damaged("a section of shard %d cannot be unpacked", s.Shard)}
	}
	for len(raw) > 0 {
		var ws []shard.Write
		if ws, raw, err = shard.DecodeWrites(raw, nil, batchWrites); err != nil {
			return &fileError{path, damaged("a section of shard %d: %v", s.Shard, err)}
		}
		if err := yield(ws); err != nil {
			return err
		}
	}
	return nil
}

package backup

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"testing"

	"github.com/ringfence/ringfence/store/shard"
)

// FuzzHeader gives each input the right hash, or it would never reach the decoder.
func FuzzHeader(f *testing.F) {
	m := twoBases(f)
	for _, path := range []string{m.logFile(2), m.baseFile(1, indexName),
		m.baseFile(1, partName(0))} {
		o, err := files{m.bucket, modelCluster}.open(f.Context(), path, 0)
		m.must(err)
		f.Add(path, o.read[lead:o.body-sha256.Size])
	}
	f.Fuzz(func(t *testing.T, path string, head []byte) {
		_, _ = decodeHeader(head, modelCluster, path, Keys{}) // must not panic
		b := binary.BigEndian.AppendUint32(append([]byte(magic), version), uint32(len(head)))
		b = append(b, head...)
		sum := sha256.Sum256(b)
		h, err := decodeHeader(append(b, sum[:]...), modelCluster, path, Keys{})
		if err == nil && (h.size() < h.body || h.Log != nil &&
			h.Log.lastGap() > h.Log.File.Number) {
			t.Errorf("accepted: %+v", h)
		}
	})
}

func FuzzSection(f *testing.F) {
	p, err := new(Packer).Pack([]shard.Write{{Key: []byte("k"),
		Value: slices.Repeat([]byte("v"), 99)},
		{Key: []byte("a"), End: []byte("b"), Delete: true}})
	if err != nil {
		f.Fatal(err)
	}
	f.Add(p.Data, uint16(p.Raw))
	var u unpacker
	f.Fuzz(func(t *testing.T, data []byte, raw uint16) {
		s := &section{Size: int64(len(data)), Raw: int(raw), Hash: sha256.Sum256(data)}
		size := 0
		err := u.unpack("file", s, data, func(ws []shard.Write) error {
			for i := range ws {
				size += shard.WriteSize(&ws[i]) - shard.WriteOverhead
			}
			return nil
		})
		if err != nil && !isFault(err) || size > s.Raw {
			t.Errorf("%d bytes of writes in a section of %d: %v", size, s.Raw, err)
		}
	})
}

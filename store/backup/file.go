package backup

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
	"github.com/ringfence/ringfence/transport"
)

// A file is magic ‖ version ‖ length of the header ‖ header ‖ hash ‖ sections. The hash covers all
// before it, and the header has the hash of each section. So it stands for the whole file.
const (
	magic   = "ringfence-backup"
	version = 1
	lead    = len(magic) + 1 + 4

	maxHeader  = 16 << 20
	maxSection = shard.MaxEntryBytes // unpacked
	maxPacked  = maxSection + 64<<10
)

type hash = [sha256.Size]byte

// Settings are fixed for a cluster's life.
type Settings struct {
	Cluster  ring.ClusterID `msgpack:"cluster"`
	Shards   int            `msgpack:"shards"`
	Replicas int            `msgpack:"replicas"`
	Timing   string         `msgpack:"timing"`
}

// header begins every file. A log file has Log, the index of a base has Index, and the claim file
// has Claim. A part has none of them.
type header struct {
	Settings Settings  `msgpack:"settings"`
	Path     string    `msgpack:"name"`
	Log      *log      `msgpack:"log,omitempty"`
	Index    *index    `msgpack:"index,omitempty"`
	Claim    *Origin   `msgpack:"claim,omitempty"`
	Sections []section `msgpack:"sections"`

	hash hash
	body int64      // where the first section begins
	key  *secretKey // nil if the file is not encrypted
}

// section is some writes of one shard.
type section struct {
	//lint:ignore U1000 msgpack reads the tag
	_msgpack struct{} `msgpack:",as_array"`
	Shard    uint16
	Offset   int64 // after the header's hash
	Size     int64
	Raw      int // size when unpacked
	Hash     hash

	cipher *fileCipher // of its file
}

func (h *header) size() int64 {
	if len(h.Sections) == 0 {
		return h.body
	}
	last := h.Sections[len(h.Sections)-1]
	return h.body + last.Offset + last.Size
}

// piece is a section that waits for its file.
type piece struct {
	shard ring.ShardID
	Packed
}

// encode returns the file that has the pieces, and completes h. It uses the pieces up.
func (h *header) encode(pieces []piece) ([]byte, error) {
	c, err := h.key.newCipher()
	if err != nil {
		return nil, err
	}
	var size int64
	for i := range pieces {
		p := &pieces[i]
		p.Data = c.sealAt(size, p.Data)
		h.Sections = append(h.Sections, section{Shard: uint16(p.shard), Offset: size,
			Size: int64(len(p.Data)), Raw: p.Raw, Hash: sha256.Sum256(p.Data)})
		size += int64(len(p.Data))
	}
	var buf bytes.Buffer
	e := msgpack.NewEncoder(&buf)
	e.UseCompactInts(true)
	if err := e.Encode(h); err != nil {
		return nil, err
	}
	v, head := c.sealHeader(buf.Bytes())
	if len(head) > maxHeader {
		return nil, fmt.Errorf("the header of %s has more than %d bytes", h.Path, maxHeader)
	}
	h.body = int64(lead + len(head) + sha256.Size)
	b := append(append(make([]byte, 0, h.body+size), magic...), v)
	b = append(binary.BigEndian.AppendUint32(b, uint32(len(head))), head...)
	h.hash = sha256.Sum256(b)
	b = append(b, h.hash[:]...)
	for _, p := range pieces {
		b = append(b, p.Data...)
	}
	return b, h.check()
}

// fileError names the fault of one file. Errors of the bucket itself are none of these.
type fileError struct {
	path string
	why  error
}

func (e *fileError) Error() string { return "file " + e.path + " " + e.why.Error() }
func (e *fileError) Unwrap() error { return e.why }

var (
	errMissing = errors.New("is missing")
	errCut     = errors.New("is cut short")
	errDamaged = errors.New("is damaged")
	// No other file replaces one that is foreign or newer: the operator has the wrong directory or
	// the wrong program.
	errForeign = errors.New("belongs to another cluster")
	errNewer   = errors.New("has another version")
)

func damaged(format string, a ...any) error {
	return fmt.Errorf("%w: %s", errDamaged, fmt.Sprintf(format, a...))
}

// isFault reports whether err is about a file that another file may replace.
func isFault(err error) bool {
	_, ok := errors.AsType[*fileError](err)
	return ok && !errors.Is(err, errForeign) && !errors.Is(err, errNewer)
}

// headerEnd returns where the sections begin, given the first bytes of a file.
func headerEnd(b []byte) (int, error) {
	switch n := min(len(b), len(magic)); {
	case string(b[:n]) != magic[:n]:
		return 0, damaged("it does not begin like a file of a backup")
	case len(b) < lead:
		return 0, errCut
	case b[n] != version && b[n] != sealedVersion:
		return 0, fmt.Errorf("%w, %d, and this build reads version %d: use a newer build", errNewer,
			b[n], version)
	}
	n := binary.BigEndian.Uint32(b[lead-4:])
	if n > maxHeader {
		return 0, damaged("its header claims %d bytes", n)
	}
	return lead + int(n) + sha256.Size, nil
}

// decodeHeader decodes the beginning of the file that was found at path.
func decodeHeader(b []byte, c ring.ClusterID, path string, keys Keys) (*header, error) {
	end, err := headerEnd(b)
	if err != nil {
		return nil, err
	}
	if len(b) < end {
		return nil, errCut
	}
	signed := b[:end-sha256.Size]
	h := &header{hash: sha256.Sum256(signed), body: int64(end)}
	if !bytes.Equal(h.hash[:], b[len(signed):end]) {
		return nil, damaged("its header has a wrong hash")
	}
	head := signed[lead:]
	var cipher *fileCipher
	if b[len(magic)] == sealedVersion {
		if head, cipher, err = keys.unsealHeader(h, path, head); err != nil {
			return nil, err
		}
	}
	if err := transport.DecodeBody(head, h); err != nil {
		return nil, damaged("%v", err)
	}
	for i := range h.Sections {
		h.Sections[i].cipher = cipher
	}
	switch {
	case h.Settings.Cluster != c:
		return nil, fmt.Errorf("%w, %v: move it out of this backup", errForeign, h.Settings.Cluster)
	case h.Path != path:
		return nil, fmt.Errorf("was renamed: it was written as %.200q", h.Path)
	}
	return h, h.check()
}

// check refuses a header that no writer makes, so that readers can trust its numbers.
func (h *header) check() error {
	s := h.Settings
	if s.Shards < 1 || s.Shards > ring.MaxShards || s.Replicas < 1 ||
		s.Replicas > ring.MaxReplicas {
		return damaged("it has %d shards and %d replicas", s.Shards, s.Replicas)
	}
	var offset int64
	for _, c := range h.Sections {
		if int(c.Shard) >= s.Shards || c.Offset != offset || c.Size < 1 || c.Size > maxPacked ||
			c.Raw < 1 || c.Raw > maxSection {
			return damaged("its section at %d has impossible sizes", offset)
		}
		offset += c.Size
	}
	if h.Log != nil {
		return h.Log.check(h)
	}
	return nil
}

package ring

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"math/bits"

	"github.com/cespare/xxhash/v2"

	"github.com/ringfence/ringfence/ring/util/decode"
)

// An encoded ring contains, in order:
//
//   - the format byte and the cluster ID;
//   - the epoch, the replica count and the next replica ID, as uvarints;
//   - the member count, then each member's ID, boot ID, state and two addresses;
//   - the system shard's assignment;
//   - the shard count, then each shard's assignment;
//   - a CRC-32C checksum covering all preceding bytes.
//
// An assignment is a count followed by each replica's node index, ID and role.
const codecFormat = 2

// maxAssignment limits the replicas in an assignment. It allows for a change in which all the old
// and all the new replicas coexist.
const maxAssignment = 2 * MaxReplicas

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Encode returns the ring in binary form. Equal rings encode to equal bytes.
func (r *Ring) Encode() []byte {
	b := append([]byte{codecFormat}, r.cluster[:]...)
	b = binary.AppendUvarint(b, uint64(r.epoch))
	b = binary.AppendUvarint(b, uint64(r.replicas))
	b = binary.AppendUvarint(b, uint64(r.nextReplica))
	b = binary.AppendUvarint(b, uint64(len(r.members)))
	index := make(map[NodeID]uint64, len(r.members))
	for i, m := range r.members {
		index[m.ID] = uint64(i)
		b = binary.LittleEndian.AppendUint64(b, uint64(m.ID))
		b = binary.LittleEndian.AppendUint64(b, uint64(m.Boot))
		b = append(b, byte(m.State))
		for _, s := range [...]string{m.Addr, m.GossipAddr} {
			b = binary.AppendUvarint(b, uint64(len(s)))
			b = append(b, s...)
		}
	}
	b = appendAssignment(b, r.system, index)
	b = binary.AppendUvarint(b, uint64(len(r.shards)))
	for _, a := range r.shards {
		b = appendAssignment(b, a, index)
	}
	return binary.LittleEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

func appendAssignment(b []byte, a Assignment, index map[NodeID]uint64) []byte {
	b = binary.AppendUvarint(b, uint64(len(a.Replicas)))
	for _, r := range a.Replicas {
		b = binary.AppendUvarint(b, index[r.Node])
		b = binary.AppendUvarint(b, uint64(r.ID))
		b = append(b, byte(r.Role))
	}
	return b
}

// Hash returns a hash of the encoded ring. Nodes compare hashes to detect different tables for the
// same epoch.
func (r *Ring) Hash() uint64 { return xxhash.Sum64(r.Encode()) }

// Decode decodes and validates a ring. It is safe on untrusted input, and allocates little more
// than len(b) bytes.
func Decode(b []byte) (*Ring, error) {
	if len(b) < 1+16+4 {
		return nil, fmt.Errorf("ring: truncated to %d bytes", len(b))
	}
	if b[0] != codecFormat {
		return nil, fmt.Errorf(
			"ring: format %d; this version reads format %d: run the version that wrote it", b[0],
			codecFormat)
	}
	body, sum := b[:len(b)-4], binary.LittleEndian.Uint32(b[len(b)-4:])
	if crc32.Checksum(body, castagnoli) != sum {
		return nil, errors.New("ring: checksum does not match; the bytes are damaged")
	}
	d := decode.Reader{Rest: body[1:]}
	r := new(Ring)
	copy(r.cluster[:], d.Take(16))
	r.epoch = Epoch(d.Uvarint())
	r.replicas = int(d.Uvarint())
	r.nextReplica = ReplicaID(d.Uvarint())
	for range d.Count("members", math.MaxUint32, 19) {
		id, boot := fixed(&d), fixed(&d)
		m := Member{
			ID:         NodeID(id),
			Boot:       BootID(boot),
			State:      MemberState(d.Byte()),
			Addr:       text(&d),
			GossipAddr: text(&d),
		}
		r.members = append(r.members, m)
	}
	r.system = readAssignment(&d, r.members)
	for range d.Count("shards", MaxShards, 4) {
		r.shards = append(r.shards, readAssignment(&d, r.members))
	}
	if err := d.End("ring"); err != nil {
		return nil, err
	}
	return r, r.check()
}

// fixed reads a little-endian uint64.
func fixed(d *decode.Reader) uint64 { return bits.ReverseBytes64(d.Uint64()) }

func text(d *decode.Reader) string { return string(d.Take(uint64(d.Count("bytes", maxAddr, 1)))) }

func readAssignment(d *decode.Reader, members []Member) Assignment {
	var a Assignment
	for range d.Count("replicas", maxAssignment, 3) {
		i := d.Uvarint()
		id := ReplicaID(d.Uvarint())
		if i >= uint64(len(members)) {
			d.Fail("a replica on a node that is not listed")
			return a
		}
		a.Replicas = append(a.Replicas, Replica{Node: members[i].ID, ID: id, Role: Role(d.Byte())})
	}
	return a
}

package gossip

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/hashicorp/memberlist"

	"github.com/ringfence/ringfence/ring"
)

// Meta is what a node announces about itself. memberlist allows 512 bytes for it.
type Meta struct {
	Boot    ring.BootID
	Cluster ring.ClusterID // zero if it has none yet
	Epoch   ring.Epoch     // of the newest ring that it knows
	Listen  string         // its --listen address, as others reach it
	Version string         // of the build
	// The settings of the cluster that the node would form while it has none: see
	// --bootstrap-expect.
	Expect, Shards, Replicas int
	Timing                   string
	// Formats is the ring.Format of the build.
	Formats ring.Format
	// Floor is the lowest format that the node accepts in a member. The wire has one more, which
	// 0.7.0 takes for the format that all members read; without it, 0.7.0 would shut its gates
	// while a member is unheard.
	Floor ring.Format
	// ClusterName is its --cluster-name.
	ClusterName string
}

const metaFormat = 1

var errMeta = errors.New("gossip: cannot read metadata")

// encode returns the metadata in binary form: format, cluster, uvarints, strings with a length
// byte, Formats and Floor. A node with a cluster name appends the name and Expect.
func (m Meta) encode() ([]byte, error) {
	if err := CheckClusterName(m.ClusterName); err != nil {
		return nil, fmt.Errorf("gossip: cluster name: %w", err)
	}

	// A node with a name has 0 in the first place for Expect, and the value after the name.
	var named []byte
	if m.ClusterName != "" {
		named = append([]byte{byte(len(m.ClusterName))}, m.ClusterName...)
		named = binary.AppendUvarint(named, uint64(m.Expect))
		m.Expect = 0
	}

	b := append([]byte{metaFormat}, m.Cluster[:]...)
	for _, v := range [...]uint64{uint64(m.Boot), uint64(m.Epoch), uint64(m.Expect),
		uint64(m.Shards), uint64(m.Replicas)} {
		b = binary.AppendUvarint(b, v)
	}
	for _, s := range [...]string{m.Listen, m.Version, m.Timing} {
		if len(s) > 255 {
			return nil, fmt.Errorf("gossip: %q is longer than 255 bytes", s)
		}
		b = append(append(b, byte(len(s))), s...)
	}
	b = append(b, byte(m.Formats), byte(m.Floor)+1)
	b = append(b, named...)
	if len(b) > memberlist.MetaMaxSize {
		return nil, fmt.Errorf(
			"gossip: metadata of %d bytes; at most %d fit: pass a shorter --advertise-listen",
			len(b), memberlist.MetaMaxSize)
	}
	return b, nil
}

// decodeMeta decodes metadata. It ignores what a newer version has appended.
func decodeMeta(b []byte) (m Meta, err error) {
	if len(b) < 1+len(m.Cluster) {
		return m, errMeta
	}
	if b[0] != metaFormat {
		return m, fmt.Errorf("gossip: metadata of format %d; this version reads format %d",
			b[0], metaFormat)
	}
	copy(m.Cluster[:], b[1:])
	b = b[1+len(m.Cluster):]
	var v [5]uint64
	for i := range v {
		n := 0
		if v[i], n = binary.Uvarint(b); n <= 0 {
			return m, errMeta
		}
		b = b[n:]
	}
	m.Boot, m.Epoch = ring.BootID(v[0]), ring.Epoch(v[1])
	m.Expect, m.Shards, m.Replicas = int(v[2]&0xffff), int(v[3]&0xffff), int(v[4]&0xffff)
	for _, s := range [...]*string{&m.Listen, &m.Version, &m.Timing} {
		if len(b) < 1 || int(b[0]) > len(b)-1 {
			return m, errMeta
		}
		n := 1 + int(b[0]) // computed as an int, because 255 + 1 is 0 in a byte
		*s, b = string(b[1:n]), b[n:]
	}
	if len(b) > 0 {
		m.Formats = ring.Format(b[0])
	}
	if len(b) > 1 {
		m.Floor = ring.Format(max(b[1], 1) - 1)
	}
	if len(b) > 2 && b[2] > 0 {
		err = m.decodeName(b[2:])
	}
	return m, err
}

// decodeName decodes what a node with a cluster name appends.
func (m *Meta) decodeName(b []byte) error {
	end := 1 + int(b[0])
	if end > len(b) {
		return errMeta
	}

	name := string(b[1:end])
	expect, n := binary.Uvarint(b[end:])
	if n <= 0 || CheckClusterName(name) != nil {
		return errMeta
	}
	m.ClusterName = name
	m.Expect = int(expect & 0xffff)
	return nil
}

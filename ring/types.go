package ring

import (
	"encoding/hex"
	"fmt"
	"strconv"

	"github.com/cespare/xxhash/v2"
)

// A NodeID permanently identifies one data directory, so a node given an empty disk becomes a new
// node. It is random, never zero and never reused.
type NodeID uint64

// String returns the ID as 16 hex digits, the form used in gossip and on the command line.
func (n NodeID) String() string { return fmt.Sprintf("%016x", uint64(n)) }

// ParseNodeID parses the form returned by [NodeID.String].
func ParseNodeID(s string) (NodeID, error) {
	v, err := strconv.ParseUint(s, 16, 64)
	if err != nil || len(s) != 16 || v == 0 {
		return 0, fmt.Errorf("node ID %q: want 16 hex digits, not all zero", s)
	}
	return NodeID(v), nil
}

// A BootID identifies one run of a node's process. It is random and never zero.
type BootID uint64

// A ReplicaID identifies a replica within its group, and doubles as its Raft ID. The system shard
// assigns it. It is never zero and never reused within the group.
type ReplicaID uint64

// A ShardID identifies a shard, a fixed slice of the hash space. Shards are numbered from 0.
type ShardID uint32

// A GroupID identifies a Raft group: 0 is the system shard, and s+1 is shard s.
type GroupID uint32

// SystemGroup is the system shard's group, which orders rings and assigns IDs.
const SystemGroup GroupID = 0

// Group returns the shard's Raft group.
func (s ShardID) Group() GroupID { return GroupID(s) + 1 }

// Shard returns the group's shard. ok is false for the system group.
func (g GroupID) Shard() (s ShardID, ok bool) {
	if g == SystemGroup {
		return 0, false
	}
	return ShardID(g - 1), true
}

func (g GroupID) String() string {
	if g == SystemGroup {
		return "system"
	}
	return fmt.Sprintf("shard-%d", uint32(g)-1)
}

// An Epoch numbers a ring. The system shard assigns each epoch to exactly one ring. Zero means that
// there is no ring yet.
type Epoch uint64

// A ClusterID is 128 random bits, chosen when the cluster forms. The zero value means that a node
// does not belong to a cluster yet.
type ClusterID [16]byte

// String returns the ID as 32 hex digits.
func (c ClusterID) String() string { return hex.EncodeToString(c[:]) }

// IsZero reports whether c is the zero value.
func (c ClusterID) IsZero() bool { return c == ClusterID{} }

// ParseClusterID parses the form returned by [ClusterID.String].
func ParseClusterID(s string) (ClusterID, error) {
	var c ClusterID
	b, err := hex.DecodeString(s)
	if err != nil || len(b) != len(c) {
		return c, fmt.Errorf("cluster ID %q: want 32 hex digits", s)
	}
	copy(c[:], b)
	return c, nil
}

// Defaults and limits for a cluster. The shard count is fixed when the cluster forms.
const (
	// DefaultShards suits six nodes. Each further shard costs an idle node time, and spreads
	// concurrent writes over more Raft entries.
	DefaultShards   = 24
	MaxShards       = 4096
	DefaultReplicas = 3
	MaxReplicas     = 7
)

// ShardOf returns an object's shard:
//
//	xxhash64(uvarint(len(class)) ‖ class ‖ key) mod shards
//
// It panics if shards is not positive.
func ShardOf(class, key string, shards int) ShardID {
	var buf [192]byte
	b := buf[:0]
	n := uint64(len(class))
	for n >= 0x80 {
		b = append(b, byte(n)|0x80)
		n >>= 7
	}
	b = append(b, byte(n))
	b = append(b, class...)
	b = append(b, key...)
	return ShardID(xxhash.Sum64(b) % uint64(shards))
}

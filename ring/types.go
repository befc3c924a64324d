package ring

import (
	"encoding/hex"
	"fmt"
	"strconv"

	"github.com/cespare/xxhash/v2"
)

// NodeID identifies one data directory forever. It is 64 random bits, never reused and never zero.
// A node with a new, empty disk is a new node.
type NodeID uint64

// String returns 16 hex digits, the form used in gossip and on the command line.
func (n NodeID) String() string { return fmt.Sprintf("%016x", uint64(n)) }

// ParseNodeID parses the form that String returns.
func ParseNodeID(s string) (NodeID, error) {
	v, err := strconv.ParseUint(s, 16, 64)
	if err != nil || len(s) != 16 || v == 0 {
		return 0, fmt.Errorf("node ID %q: want 16 hex digits, not all zero", s)
	}
	return NodeID(v), nil
}

// BootID identifies one start of a node's process. It is random and never zero.
type BootID uint64

// ReplicaID identifies one replica of a group, also in Raft. The system shard assigns it. It is
// never zero, and never reused within the group.
type ReplicaID uint64

// ShardID is the number of a shard, from 0 to shards-1. Each shard has one part of the hash space.
type ShardID uint32

// GroupID identifies a Raft group: 0 is the system shard, and s+1 is shard s.
type GroupID uint32

// SystemGroup is the group of the system shard, which decides on rings and IDs.
const SystemGroup GroupID = 0

// Group returns the group of the shard.
func (s ShardID) Group() GroupID { return GroupID(s) + 1 }

// Shard returns the shard of the group. ok is false for the system group.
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

// Epoch is the number of a ring. The system shard assigns each epoch once, to a single ring. 0
// means that there is no ring yet.
type Epoch uint64

// ClusterID is 128 random bits, chosen when the cluster forms. The zero value means that a node has
// no cluster yet.
type ClusterID [16]byte

// String returns 32 hex digits.
func (c ClusterID) String() string { return hex.EncodeToString(c[:]) }

// IsZero reports whether c is the zero value.
func (c ClusterID) IsZero() bool { return c == ClusterID{} }

// ParseClusterID parses the form that String returns.
func ParseClusterID(s string) (ClusterID, error) {
	var c ClusterID
	b, err := hex.DecodeString(s)
	if err != nil || len(b) != len(c) {
		return c, fmt.Errorf("cluster ID %q: want 32 hex digits", s)
	}
	copy(c[:], b)
	return c, nil
}

// Limits of a cluster. The number of shards never changes in a cluster.
const (
	DefaultShards   = 64
	MaxShards       = 4096
	DefaultReplicas = 3
	MaxReplicas     = 7
)

// ShardOf returns the shard of an object: xxhash64(uvarint(len(class)) ‖ class ‖ key) mod shards.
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

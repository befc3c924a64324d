package store

import (
	"encoding/binary"

	"github.com/ringfence/ringfence/ring"
)

// The keys of the node's database. The first byte is the key space. New spaces get higher numbers,
// and a number keeps its meaning forever. Group IDs and indices are big endian, so each group, and
// each log, is one range of keys.
//
//	1 ‖ kind ‖ …                       the node: identity, high-water mark, named records
//	2 ‖ group                          which replica of the group is here, or its tombstone
//	3 ‖ group ‖ 1 ‖ record             Raft log: truncation point, hard state (see the journal)
//	3 ‖ group ‖ 2 ‖ index              Raft log: entries moved out of the journal
//	4 ‖ group ‖ 1 ‖ record             shard state: index, fence, configuration, history's head
//	4 ‖ group ‖ 1 ‖ 4 ‖ kind ‖ slot    shard state: rows of the history
//	4 ‖ group ‖ 2 ‖ generation ‖ key   shard state: data
//	5 ‖ number                         Raft logs: records of the journal
const (
	spaceNode    byte = 1
	spaceReplica byte = 2
	spaceLog     byte = 3
	spaceState   byte = 4
	spaceJournal byte = 5
)

const (
	nodeIdentity  byte = 1
	nodeHighWater byte = 2
	nodeRecord    byte = 3
)

const (
	partRecords byte = 1
	partItems   byte = 2
)

// GroupRecord names a small value of a group. Its high byte is the key space, its low byte the
// number.
type GroupRecord uint16

// The records of a group.
const (
	RecordHardState GroupRecord = GroupRecord(spaceLog)<<8 | 1
	RecordTruncated GroupRecord = GroupRecord(spaceLog)<<8 | 2
	RecordApplied   GroupRecord = GroupRecord(spaceState)<<8 | 1
	RecordFence     GroupRecord = GroupRecord(spaceState)<<8 | 2
	RecordConf      GroupRecord = GroupRecord(spaceState)<<8 | 3
	recordHistory   GroupRecord = GroupRecord(spaceState)<<8 | 4
)

const entryKeyLen = 1 + 4 + 1 + 8

// dataPrefixLen is the length of what comes before a shard's own keys.
const dataPrefixLen = 1 + 4 + 1 + 4

func appendGroup(b []byte, space byte, g ring.GroupID) []byte {
	return binary.BigEndian.AppendUint32(append(b, space), uint32(g))
}

func appendReplicaKey(b []byte, g ring.GroupID) []byte { return appendGroup(b, spaceReplica, g) }

func appendRecordKey(b []byte, g ring.GroupID, r GroupRecord) []byte {
	return append(appendGroup(b, byte(r>>8), g), partRecords, byte(r))
}

func appendEntryKey(b []byte, g ring.GroupID, index uint64) []byte {
	return binary.BigEndian.AppendUint64(append(appendGroup(b, spaceLog, g), partItems), index)
}

func appendDataPrefix(b []byte, g ring.GroupID, generation uint32) []byte {
	return binary.BigEndian.AppendUint32(append(appendGroup(b, spaceState, g), partItems),
		generation)
}

func nodeRecordKey(name string) []byte { return append([]byte{spaceNode, nodeRecord}, name...) }

// parseGroup returns the group in a key of the spaces 2 to 4.
func parseGroup(key []byte) (ring.GroupID, bool) {
	if len(key) < 5 {
		return 0, false
	}
	return ring.GroupID(binary.BigEndian.Uint32(key[1:5])), true
}

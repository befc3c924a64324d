package group

import (
	"encoding/binary"
	"errors"
	"fmt"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
)

// A snapshot's Data is uvarint(len(fence)) ‖ fence ‖ payload. It includes the fence because a
// replica filled without one would accept a superseded owner's writes. The payload's format is
// known only to the sender and the receiver.

// SnapshotData encodes a fence and a payload as a snapshot's Data.
func SnapshotData(f shard.Fence, payload []byte) []byte {
	fence := shard.AppendFence(nil, f)
	b := binary.AppendUvarint(make([]byte, 0, len(fence)+len(payload)+2), uint64(len(fence)))
	b = append(b, fence...)
	return append(b, payload...)
}

// SplitSnapshotData is the inverse of SnapshotData. The payload aliases data.
func SplitSnapshotData(data []byte) (f shard.Fence, payload []byte, err error) {
	n, k := binary.Uvarint(data)
	if k <= 0 || n > uint64(len(data)-k) {
		return f, nil, errors.New("replica: snapshot without a fence")
	}
	f, err = shard.DecodeFence(data[k : k+int(n)])
	return f, data[k+int(n):], err
}

// SnapshotFence returns the fence in a snapshot.
func SnapshotFence(s *raftpb.Snapshot) (shard.Fence, error) {
	f, _, err := SplitSnapshotData(s.GetData())
	if err != nil {
		return f, fmt.Errorf("snapshot at index %d: %w", s.GetMetadata().GetIndex(), err)
	}
	return f, nil
}

// DecodeConfChange decodes a configuration change, in either of Raft's formats, into cc.
func DecodeConfChange(e *raftpb.Entry, cc *raftpb.ConfChangeV2) error {
	if e.GetType() == raftpb.EntryConfChangeV2 {
		return proto.Unmarshal(e.GetData(), cc)
	}
	var v1 raftpb.ConfChange
	if err := proto.Unmarshal(e.GetData(), &v1); err != nil {
		return err
	}
	proto.Merge(cc, v1.AsV2())
	return nil
}

// ChangeEpoch returns the ring epoch for which a configuration change was made.
func ChangeEpoch(cc *raftpb.ConfChangeV2) (ring.Epoch, error) {
	epoch, n := binary.Uvarint(cc.GetContext())
	if n <= 0 || n != len(cc.GetContext()) {
		return 0, errors.New("it names no ring")
	}
	return ring.Epoch(epoch), nil
}

// SnapshotHistory returns the history for a replica filled from a snapshot. The history starts at
// the snapshot, continuing the sender's hashes if the snapshot includes them.
func SnapshotHistory(s *raftpb.Snapshot, f shard.Fence) *shard.History {
	var from *shard.HistoryHead
	if _, payload, err := SplitSnapshotData(s.GetData()); err == nil && len(payload) > 0 {
		if head, err := shard.DecodeHistoryHead(payload); err == nil {
			from = &head
		}
	}
	return shard.NewHistory(s.GetMetadata().GetIndex(), f, from)
}

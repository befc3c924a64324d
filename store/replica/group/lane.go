package group

import "go.etcd.io/raft/v3/raftpb"

// A Lane determines how a message travels to another node, and thus which messages it may overtake.
//
// Safety does not depend on message order. A heartbeat commits only what its receiver has
// acknowledged, and a call to campaign is sent only once its receiver holds the whole log. Promises
// and waivers carry a term and a number, and a lease is counted from when its request was sent.
type Lane uint8

const (
	// LaneUrgent is like LanePlain, but also sends a copy over a second connection while the first
	// is lagging. The message may therefore arrive twice, with the copy ordered arbitrarily
	// relative to other messages.
	LaneUrgent Lane = iota
	// LanePlain sends messages immediately and in order, overtaking any waiting appends.
	LanePlain
	// LaneBulk messages may wait for their group's turn. A group's appends stay in order, because a
	// follower would reject one that arrived early, forcing the leader to resend all later ones.
	LaneBulk
)

// LaneOf returns the lane for a message. A nil message stands for a [Ping].
func LaneOf(m *raftpb.Message) Lane {
	if m == nil {
		return LaneUrgent
	}
	switch m.GetType() {
	case raftpb.MsgHeartbeat, raftpb.MsgHeartbeatResp, raftpb.MsgVote, raftpb.MsgVoteResp,
		raftpb.MsgPreVote, raftpb.MsgPreVoteResp:
		return LaneUrgent
	case raftpb.MsgApp, raftpb.MsgSnap:
		return LaneBulk
	}
	return LanePlain
}

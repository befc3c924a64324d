package group

import "go.etcd.io/raft/v3/raftpb"

// Lane says how a message travels to another node, and so which messages it may overtake.
//
// Safety needs no order. A heartbeat commits only what its receiver has acknowledged. A call to
// campaign leaves only when its receiver has the whole log. Promises and waivers carry term and
// number, and a lease runs from when its request was sent.
type Lane uint8

const (
	// LaneUrgent is like LanePlain. But while the connection lags, a copy takes a second one. So
	// the message may arrive twice, and its copy before or after any other message.
	LaneUrgent Lane = iota
	// LanePlain leaves at once and in order. It overtakes the appends that wait.
	LanePlain
	// LaneBulk may wait for its group's turn. The appends of one group stay in order: a follower
	// would reject one that comes early, and the leader would send all later ones again.
	LaneBulk
)

// LaneOf returns the lane of a message. nil stands for a Ping.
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

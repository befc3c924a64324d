package group

import (
	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
)

// EventKind is what an Event reports.
type EventKind uint8

const (
	EventLost   EventKind = iota + 1 // the token has ended
	EventOpened                      // our acquire is applied
	// EventApplied: our batches up to Pos are applied. The holder of the lease reads them, even if
	// they are not stored yet. The event waits while the group holds: see Group.Mark.
	EventApplied
	EventConfirmed // a majority has answered confirming round Pos
)

// Event reports a change of the token to the shard's owner. Events must be handled in order.
type Event struct {
	Kind  EventKind
	Token shard.Token
	Pos   uint64     // EventApplied: batch; EventConfirmed: round
	Epoch ring.Epoch // EventOpened

	Orphaned bool   // EventOpened: see shard.Fence.Orphaned
	Reason   string // EventLost
}

// ApplyTask is a run of committed entries that the fence has decided. Its writes, index, fence and
// configuration go to storage in one atomic batch. That batch follows those of earlier tasks, or
// includes them, and need not be synced. Output says when to call Group.ApplyDone.
type ApplyTask struct {
	Index  uint64
	Fence  shard.Fence
	Conf   *raftpb.ConfState // nil if unchanged
	Writes []shard.Write     // keys and values alias the entries: read only
	// History is the change of the history that belongs in the same batch. It is usually nil.
	History *shard.HistoryChange
	opened  shard.Token // our token, if our own acquire is among the entries
	pos     uint64      // our last batch among the entries; 0 if none
	token   shard.Token // the token of pos
	Done    *raftpb.Message
}

// Size is roughly how much memory a task keeps alive, in bytes.
func (t *ApplyTask) Size() int {
	n := 256
	for _, e := range t.Done.GetEntries() {
		n += len(e.GetData())
	}
	return n
}

// Output is the work that a Group hands out. The caller must keep to these rules:
//
//   - Handle Lost events first. After an ApplyTask of the same Output, a read may see the writes of
//     a newer owner.
//   - Send messages may leave at once.
//   - Make Append tasks (Raft's MsgStorageAppend) durable in order, across Outputs, and then call
//     Group.AppendDone. Only then may their responses leave. A task without responses needs no
//     sync.
//   - Store Apply tasks in order, across Outputs, and call Group.ApplyDone in the same order. Sync
//     a task with a configuration before that call.
//   - Store an Append task with a snapshot only after the Apply tasks of earlier Outputs. They are
//     older than the snapshot: if they were stored over it, they would roll the state back.
//   - Early apply: between EventOpened and EventLost, ApplyDone may be called before a task is
//     stored, if the task has no configuration and the owner's reads already see its writes. All
//     such tasks must be stored before the log is truncated, before a snapshot is taken, and before
//     the history is read or saved. They must also be stored before the next EventOpened, because a
//     new owner reads from storage; so ApplyDone for the task with our own acquire always waits for
//     storage.
type Output struct {
	Lost   []Event
	Send   []*raftpb.Message
	Append []*raftpb.Message
	Apply  []*ApplyTask
	Events []Event // Opened, Applied, Confirmed
	Pings  []Ping  // leave after Send: a follower must know its leader before it promises

	Proposed int // number of entries made from the owner's batches, for metrics
}

func (o *Output) reset() {
	clear(o.Send)
	clear(o.Append)
	clear(o.Apply)
	*o = Output{
		Lost:   o.Lost[:0],
		Send:   o.Send[:0],
		Append: o.Append[:0],
		Apply:  o.Apply[:0],
		Events: o.Events[:0],
		Pings:  o.Pings[:0],
	}
}

// task returns an empty task, a recycled one if there is any.
func (g *Group) task() *ApplyTask {
	n := len(g.tasks)
	if n == 0 {
		return new(ApplyTask)
	}
	t := g.tasks[n-1]
	g.tasks = g.tasks[:n-1]
	g.keptWrites -= cap(t.Writes)
	return t
}

// Limits of what Recycle keeps.
const (
	keepTasks  = 32
	keepWrites = 2048 // in all tasks together: a leader has many small ones, a follower few large
)

// Recycle takes back a task for reuse. The task must be done and stored, and must not be used
// afterwards. Calling Recycle is optional.
func (g *Group) Recycle(t *ApplyTask) {
	if len(g.tasks) == keepTasks || g.keptWrites+cap(t.Writes) > keepWrites {
		return
	}
	clear(t.Writes)
	*t = ApplyTask{Writes: t.Writes[:0]}
	g.tasks = append(g.tasks, t)
	g.keptWrites += cap(t.Writes)
}

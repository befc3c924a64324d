package group

import (
	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
)

// EventKind identifies what an [Event] reports.
type EventKind uint8

const (
	EventLost   EventKind = iota + 1 // the token has ended
	EventOpened                      // our acquire is applied
	// EventApplied reports that our batches up to Pos are applied. They are readable through the
	// lease, even if not stored yet. The event is delayed while the group is on hold; see
	// [Group.Mark].
	EventApplied
	EventConfirmed // a majority answered confirming round Pos
)

// An Event tells the shard's owner what happened under its token. Events must be handled in order.
type Event struct {
	Kind  EventKind
	Token shard.Token
	Pos   uint64     // EventApplied: batch; EventConfirmed: round
	Epoch ring.Epoch // EventOpened

	Orphaned bool   // EventOpened: see shard.Fence.Orphaned
	Reason   string // EventLost
}

// An ApplyTask is a run of committed entries that the fence has decided. Its writes, index, fence
// and configuration must be stored in one atomic batch, which either follows or includes the
// batches for earlier tasks. The batch need not be synced. [Output] explains when to call
// [Group.ApplyDone].
type ApplyTask struct {
	Index  uint64
	Fence  shard.Fence
	Conf   *raftpb.ConfState // nil if unchanged
	Writes []shard.Write     // read-only; keys and values alias the entries
	// History is the history update to store in the same batch. It is usually nil.
	History *shard.HistoryChange
	opened  shard.Token // our token, if our own acquire is among the entries
	pos     uint64      // our last batch among the entries, or 0
	token   shard.Token // the token that pos belongs to
	Done    *raftpb.Message
}

// Size estimates how many bytes of memory the task keeps alive.
func (t *ApplyTask) Size() int {
	n := 256
	for _, e := range t.Done.GetEntries() {
		n += len(e.GetData())
	}
	return n
}

// Output is the work that a [Group] hands to its driver, which must follow these rules:
//
//   - Handle Lost events first. Once an ApplyTask from the same Output is stored, a read may see a
//     newer owner's writes.
//   - Messages in Send may be sent immediately.
//   - Make Append tasks (Raft's MsgStorageAppend) durable in order, across Outputs, and then call
//     [Group.AppendDone]. Only then may their responses be sent. A task without responses needs no
//     sync.
//   - Store Apply tasks in order, across Outputs, and call [Group.ApplyDone] in the same order. If
//     a task contains a configuration, sync it before that call.
//   - Store an Append task containing a snapshot only after the Apply tasks from earlier Outputs.
//     They are older than the snapshot, so storing them on top of it would roll the state back.
//   - Early apply: between EventOpened and EventLost, ApplyDone may be called before a task is
//     stored, provided that the task contains no configuration and its writes are already visible
//     to the owner's reads. All such tasks must be stored before truncating the log, taking a
//     snapshot, or reading or saving the history. They must also be stored before the next
//     EventOpened, because a new owner reads from storage, so ApplyDone for the task containing our
//     own acquire always waits for storage.
type Output struct {
	Lost   []Event
	Send   []*raftpb.Message
	Append []*raftpb.Message
	Apply  []*ApplyTask
	Events []Event // Opened, Applied, Confirmed
	Pings  []Ping  // send these after Send: a follower must know its leader before promising

	Proposed int // entries built from the owner's batches, for metrics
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

// task returns an empty task, recycling one if possible.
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

// Limits on what Recycle keeps.
const (
	keepTasks  = 32
	keepWrites = 2048 // across all tasks: a leader has many small ones, a follower a few large ones
)

// Recycle returns a task to the Group for reuse. The task must be done and stored, and must not be
// used afterwards. Calling Recycle is optional.
func (g *Group) Recycle(t *ApplyTask) {
	if len(g.tasks) == keepTasks || g.keptWrites+cap(t.Writes) > keepWrites {
		return
	}
	clear(t.Writes)
	*t = ApplyTask{Writes: t.Writes[:0]}
	g.tasks = append(g.tasks, t)
	g.keptWrites += cap(t.Writes)
}

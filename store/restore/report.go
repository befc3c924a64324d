package restore

import (
	"cmp"
	"strconv"
	"strings"
	"time"

	"github.com/ringfence/ringfence/store/backup"
	"github.com/ringfence/ringfence/store/overdue"
	"github.com/ringfence/ringfence/store/shard"
)

// Settings are what a cluster keeps for life.
type Settings struct {
	Shards   int    `json:"shards"`
	Replicas int    `json:"replicas"`
	Timing   string `json:"timing"`
}

// or fills the zero fields from the old cluster.
func (s Settings) or(old backup.Settings) Settings {
	return Settings{cmp.Or(s.Shards, old.Shards), cmp.Or(s.Replicas, old.Replicas),
		cmp.Or(s.Timing, old.Timing)}
}

// State says how much of an old shard was restored.
type State string

const (
	Complete State = "complete"        // no acknowledged write is lost
	MayLack  State = "may lack writes" // its last writes may be lost
	Missing  State = "missing"         // there is no copy: its objects are empty
	AtMoment State = "at the moment"   // it is as it was at Report.Moment
)

// FromBackup is the Source of a shard that comes from the backup.
const FromBackup = "the backup"

// Shard is the result for one shard of the old cluster.
type Shard struct {
	Shard  int    `json:"shard"`
	State  State  `json:"state"`
	Source string `json:"source,omitempty"` // a survivor's directory, or FromBackup
	// Present of the shard's last Voters have an intact copy among the survivors.
	Present int `json:"present"`
	Voters  int `json:"voters"`
}

// Moment names a moment of the backup.
type Moment struct {
	Name string    `json:"name"`
	Time time.Time `json:"time"`
}

// Report says what a restore has done. The command prints it as JSON.
type Report struct {
	Data     string   `json:"data"`
	DryRun   bool     `json:"dry_run"`
	Cluster  string   `json:"old_cluster"`
	Settings Settings `json:"settings"` // of the new cluster
	Shards   []Shard  `json:"shards"`   // of the old one
	// Moment is what was restored, if all shards are of one instant.
	Moment *Moment `json:"moment,omitempty"`
	// Newest is the backup's newest moment, if shards may lack writes: it is the other choice.
	Newest *Moment  `json:"newest_moment,omitempty"`
	Notes  []string `json:"notes,omitempty"`
	// Overdue is the work that was due when the restore began.
	Overdue []overdue.Count `json:"overdue,omitempty"`
	// HeldSince is when the lost time began, if the new cluster is held.
	HeldSince time.Time `json:"held_since,omitzero"`
	// Replaces says that the old cluster stands down once the new one writes to its backup.
	Replaces bool `json:"replaces,omitempty"`
	// Successor is the cluster that stands down instead, because it has replaced the old one.
	Successor string `json:"replaced_successor,omitempty"`
	// Estimated says that a standby was finished: Bytes is its size on disk, and Keys is unknown.
	Estimated bool `json:"estimated,omitempty"`

	quietFrom, quietTo int64 // see backup.Origin

	// What the new directory holds. A dry run does not know.
	Restored time.Time `json:"restored,omitzero"` // as State.Restored returns it
	Keys     int64     `json:"keys"`
	Bytes    int64     `json:"bytes"`
	Alarms   int64     `json:"alarms"`
	Working  int64     `json:"objects_with_work"`  // with schedules, messages or an expiry
	Imports  int64     `json:"unfinished_imports"` // objects that are half imported
	Rewinds  int64     `json:"unfinished_rewinds"` // objects that are half rewound
}

func (r *Report) count(key, value []byte) {
	r.Keys++
	r.Bytes += int64(len(key) + len(value))
	if at, _, _, ok := shard.ParseAlarmKey(key); ok && at != shard.FailedDue {
		r.Alarms++
	} else if _, _, ok := shard.ParseImportKey(key); ok && !shard.IsFold(value) {
		r.Imports++
	} else if _, _, ok := shard.ParseRewindKey(key); ok {
		r.Rewinds++
	}
}

// In returns how many shards are in a state, and a list of them such as "0-3, 7".
func (r *Report) In(state State) (n int, list string) {
	var runs []string
	for i := 0; i < len(r.Shards); i++ {
		if r.Shards[i].State != state {
			continue
		}
		first := i
		for i+1 < len(r.Shards) && r.Shards[i+1].State == state {
			i++
		}
		run := strconv.Itoa(first)
		if i > first {
			run += "-" + strconv.Itoa(i)
		}
		n, runs = n+i-first+1, append(runs, run)
	}
	return n, strings.Join(runs, ", ")
}

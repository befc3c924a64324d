package plan

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
	"github.com/ringfence/ringfence/transport"
)

// Job is the stored record of the rewind of a class: the one place that decides whether it happens.
// It begins open, and is then either decided or failed.
type Job struct {
	Cluster   ring.ClusterID            `json:"cluster"`
	Selection transport.RewindSelection `json:"selection"`
	Plan      transport.RewindPlan      `json:"plan"`

	// Of a decided job.
	Undo   string                 `json:"undo,omitempty"`
	Tokens []shard.Token          `json:"tokens,omitempty"` // under which each shard has settled
	Counts transport.RewindCounts `json:"counts"`

	Error string `json:"error,omitempty"` // of a failed job

	// Commands names the commands that have run the job, and have not shown its result. Whoever has
	// started one of them may still repeat it, and must get this job instead of a new one.
	Commands []string `json:"commands,omitempty"`
	// IsReported says that all commands, or their repetitions, have shown the result.
	IsReported bool `json:"reported,omitempty"`
}

// maxCommands bounds Job.Commands.
const maxCommands = 64

// AddCommand keeps the job's result for a command, and reports whether that has changed j.
func (j *Job) AddCommand(command string) bool {
	if j.IsReported || j.Error != "" || len(j.Commands) >= maxCommands ||
		slices.Contains(j.Commands, command) {
		return false
	}
	j.Commands = append(slices.Clone(j.Commands), command)
	return true
}

// Cancelled returns the name that a command has in Job.Commands once it has given up.
func Cancelled(command string) string { return command + " cancelled" }

// IsShared reports whether j, which may be nil, has another command than the named one.
func (j *Job) IsShared(command string) bool {
	return j != nil && slices.ContainsFunc(j.Commands,
		func(c string) bool { return c != command && c != Cancelled(command) })
}

// Report notes that commands have shown the result, and reports whether that has changed j.
func (j *Job) Report(commands []string) bool {
	if !j.IsPending() {
		return false
	}
	before := len(j.Commands)
	j.Commands = slices.DeleteFunc(slices.Clone(j.Commands),
		func(c string) bool { return slices.Contains(commands, c) })
	j.IsReported = len(j.Commands) == 0
	return j.IsReported || len(j.Commands) < before
}

// YieldsTo reports whether a command with the plan may begin its job in the record of j, which may
// be nil. An open job yields, because its command may be dead and its selection old. One that was
// decided after the plan was made does not: it has done the command's work, and a second rewind
// would discard what was written since.
func (j *Job) YieldsTo(p transport.RewindPlan) bool {
	return j == nil || !j.Is(p.Job) && (j.Undo == "" || j.Is(p.Follows) && j.IsReported)
}

// JobKey returns the key of the record for a selection.
func JobKey(q transport.RewindSelection) string {
	text := fmt.Sprintf("%q %q %q %t %q", q.Class, q.Prefix, q.Version, q.Undo,
		strings.TrimSpace(q.At))
	sum := sha256.Sum256([]byte(text))
	return fmt.Sprintf("%x", sum[:12])
}

// JobName returns the name of a job. It leads from a closed object to the record.
func JobName(q transport.RewindSelection, nonce uint64) string {
	return fmt.Sprintf("%s-%016x", JobKey(q), nonce)
}

// KeyOfJob returns the key of the record for the name of a job.
func KeyOfJob(name string) string {
	key, _, _ := strings.Cut(name, "-")
	return key
}

// Is reports whether j, which may be nil, is the job with the name.
func (j *Job) Is(name string) bool { return j != nil && j.Plan.Job == name }

// IsOpen reports whether j, which may be nil, is the job with the name, and is undecided.
func (j *Job) IsOpen(name string) bool { return j.Is(name) && j.Undo == "" && j.Error == "" }

// IsPending reports whether j, which may be nil, is decided and not yet reported.
func (j *Job) IsPending() bool { return j != nil && j.Undo != "" && !j.IsReported }

// repeatTime is how long the repetition of a failed command keeps its restore point.
const repeatTime = time.Hour

// KeepsMoment reports whether a new command continues with the restore point of j, which may be nil
// and has been stored age ago. Otherwise "10m" would mean a later one, perhaps after the damage.
func (j *Job) KeepsMoment(age time.Duration) bool {
	return j != nil && !j.IsReported && age < repeatTime
}

// UndoFor returns the undo with which a closed object of a shard is written, or "" if it must open
// as it is. j is the job's record, which must not be open, or nil.
//
// An object that a later owner has closed, after a late request, may have acknowledged writes that
// the undo lacks, and may even be rewound already.
func (j *Job) UndoFor(in ring.ShardID, rec shard.Rewind) string {
	if rec.Undo == "" && j.Is(rec.Job) && int(in) < len(j.Tokens) && rec.Token <= j.Tokens[in] {
		return j.Undo
	}
	return rec.Undo
}

// Bounds of what a response names.
const (
	maxReasons = 100
	maxNotes   = 10
	maxClasses = 30
)

// AdviseClass returns the remedy for a mistyped class. classes are those that may be named.
func AdviseClass(classes []string) string {
	if len(classes) == 0 {
		return "check its name"
	}
	classes = slices.Compact(slices.Sorted(slices.Values(classes)))
	if len(classes) > maxClasses {
		classes = append(classes[:maxClasses], "…")
	}
	return "choose one of " + strings.Join(classes, ", ")
}

// AddCounts adds more to sum.
func AddCounts(sum *transport.RewindCounts, more transport.RewindCounts) {
	sum.Objects += more.Objects
	sum.LaterWrites += more.LaterWrites
	sum.EarlierWrites += more.EarlierWrites
	sum.OperatorWrites += more.OperatorWrites
	sum.Skipped += more.Skipped
	room := maxReasons - len(sum.Reasons)
	sum.Reasons = append(sum.Reasons, more.Reasons[:min(len(more.Reasons), room)]...)
}

// Skip counts an object that cannot be rewound.
func Skip(sum *transport.RewindCounts, object string, why error) {
	AddCounts(sum, transport.RewindCounts{Skipped: 1,
		Reasons: []transport.RewindSkipped{{Object: object, Error: fmt.Sprintf("%.500s", why)}}})
}

// AddNotes returns notes with the first few of more that it lacks.
func AddNotes(notes, more []string) []string {
	for _, note := range more {
		if len(notes) < maxNotes && !slices.Contains(notes, note) {
			notes = append(notes, note)
		}
	}
	return notes
}

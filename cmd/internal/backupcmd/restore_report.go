package backupcmd

import (
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/store/restore"
)

// writeRestored prints what a restore has found and done, and what to do next.
func writeRestored(a *shell.App, r *restore.Report, cfg *restore.Config) error {
	var b strings.Builder
	if len(cfg.Survivors) > 0 {
		writeRestoredShards(&b, r)
	}
	for _, note := range r.Notes {
		fmt.Fprintf(&b, "note: %s\n", cli.OnLine(note))
	}
	fmt.Fprintf(&b, "old cluster %s, %s\n", r.Cluster, shell.Plural(len(r.Shards), "shard"))
	if r.Moment != nil {
		fmt.Fprintf(&b, "restore point %s\n", momentText(r.Moment))
	} else if len(cfg.Survivors) == 0 {
		fmt.Fprintln(&b, "the end of the backup: this is not a restore point")
	}
	if r.Moment != nil && (r.Replaces || r.Estimated) {
		fmt.Fprintf(&b, "That was %v ago. Later writes of the old cluster are lost.\n",
			max(time.Since(r.Moment.Time), 0).Round(time.Second))
	}
	writeRestoredLosses(&b, r)
	s := r.Settings
	settings := fmt.Sprintf("%s, %s, timing %s", shell.Plural(s.Shards, "shard"),
		shell.Plural(s.Replicas, "replica"), s.Timing)
	if s.Shards < s.Replicas {
		fmt.Fprintf(&b, "warning: a cluster of %s has at most %s; %d replicas need --shards %d\n",
			shell.Plural(s.Shards, "shard"), shell.Plural(s.Shards, "node"), s.Replicas, s.Replicas)
	}
	if len(r.Overdue) > 0 {
		fmt.Fprint(&b, "\n", formatOverdue(r.Overdue, "as soon as a node starts", cfg.Hold))
	}
	if cfg.Hold {
		fmt.Fprintf(&b, "The lost time counts from %s.\n", r.HeldSince.Format(momentTime))
	}
	if r.DryRun {
		fmt.Fprintf(&b, "\ndry run: nothing was written; %s would have %s\n", r.Data, settings)
	} else {
		size := fmt.Sprintf("%s (%s)", shell.Plural(int(r.Keys), "key"), shell.Size(r.Bytes))
		if r.Estimated {
			size = "about " + shell.Size(r.Bytes)
		}
		fmt.Fprintf(&b, "\nrestored %s into %s: %s\n", size, r.Data, settings)
		writeRestoredNext(a, &b, r, cfg.NoAlarms)
	}
	_, err := io.WriteString(a.Out, b.String())
	return err
}

// momentTime is exact. Cut to seconds, a moment's time would select the one before with --at.
const momentTime = "2006-01-02T15:04:05.000Z07:00"

func momentText(m *restore.Moment) string {
	return fmt.Sprintf("%s of %s", m.Name, m.Time.Format(momentTime))
}

func writeRestoredShards(b *strings.Builder, r *restore.Report) {
	t := tabwriter.NewWriter(b, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "SHARD\tSTATE\tVOTERS\tFROM")
	for _, s := range r.Shards {
		voters, from := "-", "-"
		if s.Voters > 0 {
			voters = fmt.Sprintf("%d of %d", s.Present, s.Voters)
		}
		if s.Source != "" {
			from = cli.OnLine(s.Source)
		}
		fmt.Fprintf(t, "%d\t%s\t%s\t%s\n", s.Shard, s.State, voters, from)
	}
	_ = t.Flush() // a Builder does not fail
	b.WriteByte('\n')
}

func writeRestoredLosses(b *strings.Builder, r *restore.Report) {
	line := func(state restore.State, meaning string) {
		if n, list := r.In(state); n > 0 {
			fmt.Fprintf(b, "%s: %s (%s)\n  %s\n", state, shell.Plural(n, "shard"), list, meaning)
		}
	}
	line(restore.Complete, "No acknowledged write is lost there.")
	line(restore.MayLack, "Usually those of the last milliseconds, but of hours if the source was "+
		"behind.\n  Other shards may then have effects without their causes.")
	line(restore.Missing, "There is no replica, so their objects are empty.")
	if r.Newest != nil {
		fmt.Fprintf(b, "The newest restore point is %s. For all shards as they were "+
			"then,\nrestore into another directory with --from and --at %s alone.\n",
			momentText(r.Newest),
			r.Newest.Name)
	}
}

func writeRestoredNext(a *shell.App, b *strings.Builder, r *restore.Report, noAlarms bool) {
	held := !r.HeldSince.IsZero()
	if held {
		b.WriteString(adviseResume(a.Name))
	}
	if noAlarms {
		fmt.Fprintln(b, "All alarms were dropped. So were schedules, messages and expiries.")
	} else if r.Alarms > 0 && !held {
		fmt.Fprintf(b, "It has %s. Overdue ones fire as soon as a node starts.\n",
			shell.Plural(int(r.Alarms), "alarm"))
	}
	if r.Working > 0 && !held {
		fmt.Fprintf(b, "It has %s with schedules, waiting messages or an expiry. What is due "+
			"happens as soon as a node starts.\n", shell.Plural(int(r.Working), "object"))
	}
	if r.Imports > 0 {
		fmt.Fprintf(b, "Half imported, and closed until you repeat the import: %s.\n",
			shell.Plural(int(r.Imports), "object"))
	}
	if r.Rewinds > 0 {
		fmt.Fprintf(b, "Half rewound, and closed until a node with the old --backup finishes "+
			"that: %s.\n", shell.Plural(int(r.Rewinds), "object"))
	}
	fmt.Fprintf(b, "\nNext:\n  1. Start one node on it: %s node --data %s\n", a.Name, r.Data)
	fmt.Fprintln(b, "     Add the old nodes' flags, such as --backup URL, --backup-key-file "+
		"and --workers: a restore keeps none.")
	if r.Data == "/var/lib/ringfence/node" {
		fmt.Fprintf(b, "     On a server for setup, run this instead: %s setup NAME --backup URL "+
			"--backup-key-file FILE\n", a.Name)
	}
	switch nodes := r.Settings.Shards; { // at most one node for each shard
	case min(nodes, r.Settings.Replicas) >= 3:
		fmt.Fprintln(b, "  2. Start the other nodes on empty directories, with --join.\n"+
			"  3. Wait until status says \"tolerates 1\". Then restart the clients.")
	case nodes > 1:
		fmt.Fprintln(b, "  2. Start any other nodes on empty directories, with --join.\n"+
			"  3. Restart the clients. This cluster will not tolerate the loss of a node.")
	default:
		fmt.Fprintln(b, "  2. Restart the clients.")
	}
	if r.Replaces {
		old := "The old cluster"
		if r.Successor != "" {
			old = "Cluster " + r.Successor
		}
		fmt.Fprintf(b, "\n%s stands down once the new one has written to the same --backup, and it "+
			"can\nread that. Until then both serve and fire the same alarms, so stop the old nodes "+
			"before step 1,\nand move DNS and clients.\n", old)
		return
	}
	fmt.Fprintln(b, "\nFor a test, omit --backup and its key, or the test writes beside the real "+
		"backup.")
	if held {
		fmt.Fprintln(b, "Leave the clients alone, and do not resume, or work runs twice.")
		fmt.Fprintln(b, "For a recovery, restore with --hold --replace instead, or the old cluster "+
			"never stands down.")
	} else {
		fmt.Fprintln(b, "Leave the clients alone, and restore with --hold, or work runs twice.")
	}
}

package health

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ringfence/ringfence/node/ops"
)

// backupLate is the age of the newest moment that is a problem, unless --backup-every is long.
const backupLate = time.Minute

func seconds(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }

// BackupAge says how old the newest moment is.
func BackupAge(b *ops.BackupStatus) string {
	age := seconds(b.AgeSeconds).Round(time.Second)
	if b.Newest == "" {
		return fmt.Sprintf("no restore point is known after %v", age)
	}
	return fmt.Sprintf("the newest restore point is %v old", age)
}

func backupAge(f *Facts) []ops.Finding {
	b := f.Status.Backup
	if !isBehind(b) || b.Foreign != "" || b.Gone != "" || b.Locked != "" {
		return nil
	}
	x := ops.Finding{Problem: "the backup is behind: " + BackupAge(b)}
	for _, c := range f.Checkups {
		if c.Backup != nil && c.Backup.Writer {
			x.Nodes = append(x.Nodes, c.Node)
		}
	}
	why := b.Stuck
	switch {
	case f.Status.Unowned > 0:
		why, x.Advice = "shards have no owner", "restore points resume when each shard has "+
			"one again"
	case !b.Writer:
		why, x.Advice = "no node writes it", "the writer runs on the leader of the system shard: "+
			"start all nodes with --backup, and keep a majority of them up"
	case why == "":
		why, x.Advice = "the writer has not finished its round", "the bucket is slow or hangs, "+
			"or a large first upload is in progress; see the log of the writer"
	}
	x.Problem += ": " + why
	if len(x.Nodes) > 0 {
		x.Problem += " (the writer is on " + nodes(x.Nodes) + ")"
	}
	return []ops.Finding{x}
}

func backupForeign(f *Facts) []ops.Finding {
	return backupTexts(f, "the backup has stopped: ",
		func(b *ops.BackupStatus) string { return b.Foreign })
}

func backupGone(f *Facts) []ops.Finding {
	return backupTexts(f, "the backup is waiting: ",
		func(b *ops.BackupStatus) string { return b.Gone })
}

// backupKeys finds a writer that lacks a key, and nodes whose keys differ.
func backupKeys(f *Facts) []ops.Finding {
	found := backupTexts(f, "the backup has stopped: ",
		func(b *ops.BackupStatus) string { return b.Locked })
	var g groups
	for _, c := range f.Checkups {
		if c.Backup != nil {
			g.add(cmp.Or(c.Backup.Keys, "no key"), c.Node)
		}
	}
	return append(found, findMinority(g, "the nodes differ in their backup keys: ")...)
}

func findBackupsBeside(f *Facts) []ops.Finding {
	if len(f.listOverlaps()) > 0 {
		return nil // the other cluster runs, so a restore would make a third
	}
	return backupTexts(f, "this cluster was founded empty, and began its backup beside those of ",
		func(b *ops.BackupStatus) string { return b.Beside })
}

func backupUntidy(f *Facts) []ops.Finding {
	return backupTexts(f, "old files of the backup are not deleted: ",
		func(b *ops.BackupStatus) string { return b.Untidy })
}

func backupUnseen(f *Facts) []ops.Finding {
	return backupTexts(f, "cannot see the newest file of the backup: ",
		func(b *ops.BackupStatus) string { return b.Unseen })
}

func backupTexts(f *Facts, before string, text func(*ops.BackupStatus) string) []ops.Finding {
	var g groups
	for _, c := range f.Checkups {
		if c.Backup != nil && text(c.Backup) != "" {
			g.add(before+text(c.Backup), c.Node)
		}
	}
	return g.byNodes()
}

// backupFlags finds nodes that would store another backup, or none, if the writer moved to them.
func backupFlags(f *Facts) []ops.Finding {
	var g groups
	for _, c := range f.Checkups {
		switch b := c.Backup; {
		case b != nil:
			g.add(fmt.Sprintf("--backup %s --backup-every %v --backup-keep %s", b.URL,
				seconds(b.EverySeconds), Days(seconds(b.KeepSeconds))), c.Node)
		case !c.Now.IsZero(): // it has answered
			g.add("no --backup", c.Node)
		}
	}
	return findMinority(g, "the nodes differ in their backup: ")
}

// findMinority reports the nodes outside the largest group, if there are any.
func findMinority(g groups, problem string) []ops.Finding {
	if len(g.keys) < 2 {
		return nil
	}
	// The largest group is probably right.
	slices.SortStableFunc(g.keys, func(a, b string) int {
		return cmp.Compare(len(g.values[b]), len(g.values[a]))
	})
	var parts, others []string
	for i, flags := range g.keys {
		ids := g.values[flags]
		parts = append(parts, nodes(ids)+pick(ids, " has ", " have ")+flags)
		if i > 0 {
			others = append(others, ids...)
		}
	}
	return []ops.Finding{{Nodes: others, Problem: problem + strings.Join(parts, "; ")}}
}

// Days writes a duration as --backup-keep takes it: in days if they are whole.
func Days(d time.Duration) string {
	const day = 24 * time.Hour
	switch {
	case d == 0:
		return "0"
	case d%day == 0:
		return fmt.Sprintf("%dd", d/day)
	}
	return d.String()
}

package health

import (
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/node/ops"
)

// backedUp returns a healthy cluster whose writer is on node a.
func backedUp() *Facts {
	f := cluster("abc")
	for i := range f.Checkups {
		f.Checkups[i].Now = time.Unix(1, 0)
		f.Checkups[i].Backup = &ops.BackupStatus{URL: "/mnt/b", EverySeconds: 2,
			KeepSeconds: 7 * 86400, AgeSeconds: 60, Newest: "5-9", Writer: i == 0}
	}
	f.Status.Backup = f.Checkups[0].Backup
	return f
}

func TestBackupChecks(t *testing.T) {
	type status = ops.BackupStatus
	for _, c := range []struct {
		harm               func(f *Facts, writer, other *status)
		cause, text, nodes string
	}{
		{harm: func(*Facts, *status, *status) {}},
		{harm: func(f *Facts, _, _ *status) { f.Checkups[1] = Checkup{Node: "b"} }}, // it starts
		{harm: func(f *Facts, writer, _ *status) {
			for _, c := range f.Checkups {
				c.Backup.EverySeconds, c.Backup.AgeSeconds = 300, 400
			}
		}},
		{func(_ *Facts, w, _ *status) { w.AgeSeconds, w.Stuck = 61, "cannot store" },
			"backup-age", "is 1m1s old: cannot store (the writer is on node a)", "a"},
		{func(_ *Facts, w, _ *status) { w.AgeSeconds, w.Newest = 90, "" },
			"backup-age", "no restore point is known after 1m30s: the writer has not finished",
			"a"},
		{func(_ *Facts, w, _ *status) { w.AgeSeconds, w.Writer = 61, false },
			"backup-age", "no node writes it", ""},
		{func(_ *Facts, w, _ *status) { w.AgeSeconds, w.Foreign = 61, "a higher token" },
			"backup-foreign", "a higher token; if another cluster", "a"},
		{func(_ *Facts, _, o *status) { o.Unseen = "no such file" },
			"backup-unseen", "node b: cannot see the newest file of the backup: no such file", "b"},
		{func(_ *Facts, w, _ *status) { w.URL = "/mnt/c" }, "backup-flags",
			"nodes b, c have --backup /mnt/b --backup-every 2s --backup-keep 7d; node a has " +
				"--backup /mnt/c", "a"},
		{func(_ *Facts, _, o *status) { o.KeepSeconds = 0 }, "backup-flags", "-keep 0;", "b"},
		{func(f *Facts, _, _ *status) { f.Checkups[2].Backup = nil },
			"backup-flags", "node c has no --backup", "c"},
	} {
		f := backedUp()
		c.harm(f, f.Checkups[0].Backup, f.Checkups[1].Backup)
		if c.cause == "" {
			if h := Diagnose(f); len(h.Findings) > 0 {
				t.Errorf("want no problem: %+v", h)
			}
		} else if x := only(t, f); x.Cause != c.cause || strings.Join(x.Nodes, " ") != c.nodes ||
			!strings.Contains(x.Problem+"; "+x.Advice, c.text) {
			t.Errorf("%+v, want %s with %q", x, c.cause, c.text)
		}
	}
}

func TestRestoredClusterIsRemindedOfItsBackup(t *testing.T) {
	for _, isRestored := range []bool{false, true} {
		f := &Facts{Status: ops.Status{Replicas: 3, Nodes: make([]ops.NodeStatus, 3)},
			Checkups: []Checkup{{Checkup: ops.Checkup{BackupUnset: true, Restored: isRestored}}}}
		if got := findMissingBackup(f); len(got) > 0 != isRestored {
			t.Errorf("restored is %v: %v", isRestored, got)
		}
	}
}

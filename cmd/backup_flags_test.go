package cmd

import (
	"os"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/cmdtest"
	"github.com/ringfence/ringfence/node"
)

func TestBackupUsage(t *testing.T) {
	t.Chdir(t.TempDir())
	const withKeys = "s3://id:hush/hush@shop?endpoint=127.0.0.1:1"
	for _, c := range []struct {
		args string
		code int
		want string
	}{
		{"node --data x --backup " + withKeys, 2, "AWS_SECRET_ACCESS_KEY"},
		{"up --backup gs://shop", 2, "gs: is not supported"},
		{"node --data x --backup=", 2, "empty"},
		{"node --data x --backup-keep 1d", 2, "--backup-keep needs --backup"},
		{"node --data x --backup b --backup-keep 30", 2, "such as 36h or 30d"},
		{"node --data x --backup b --backup-every 0", 2, "above 0"},
		{"backup " + withKeys, 2, "list or verify"},
		{"backup list", 2, "backup list URL"},
		{"backup list " + withKeys, 2, "AWS_SECRET_ACCESS_KEY"},
		{"backup list nowhere", 1, "no backup in"},
		{"backup verify .", 1, "no backup in"},
	} {
		o := cmdtest.Run(t, strings.Fields(c.args)...)
		if o.Want(t, c.code, c.want); strings.Contains(o.Stderr, "hush") {
			t.Errorf("%s prints the secret: %s", c.args, o.Stderr)
		}
	}
	if left, _ := os.ReadDir("."); len(left) > 0 {
		t.Errorf("the commands have made %v", left)
	}
}

func TestBackupKeep(t *testing.T) {
	for text, want := range map[string]string{
		"7d": "7d", " 30 Days\r": "30d", "2w": "14d", "1.5d": "36h0m0s", "1d12h": "36h0m0s",
		"48h": "2d", "90s": "1m30s", "0": "0", "0d": "0",
		"7": "", "-1d": "", "d": "", "1.2.3d": "", "1y": "", "999999999d": "", "1month": "",
		"6M": "", "1d 6 M": "", "6m": "6m0s", "36H": "36h0m0s",
	} {
		var d days
		if err := d.Set(text); (err != nil) != (want == "") || err == nil && d.String() != want {
			t.Errorf("%q is %s, %v; want %q", text, &d, err, want)
		}
	}
	var cfg node.Config
	if (&backupFlags{url: "b", keys: new(keyFiles)}).configure(&cfg); cfg.BackupKeep >= 0 {
		t.Errorf("--backup-keep 0 gives %v, which deletes files", cfg.BackupKeep)
	}
}

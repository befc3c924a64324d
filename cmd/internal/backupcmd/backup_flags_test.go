//go:build slow

package backupcmd

import (
	"testing"

	"github.com/ringfence/ringfence/node"
)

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
	(&Flags{url: "b", keys: new(keyFiles)}).Configure(&cfg)
	if cfg.BackupKeep >= 0 {
		t.Errorf("--backup-keep 0 gives %v, which deletes files", cfg.BackupKeep)
	}
}

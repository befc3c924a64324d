package clustertest

import (
	"os"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
)

func TestBackupUsage(t *testing.T) {
	t.Chdir(t.TempDir())
	const withKeys = "s3://id:hush/hush@shop?endpoint=127.0.0.1:1"
	const plain = "s3://shop?region=us-east-1&endpoint=http://127.0.0.1:1"
	t.Setenv("AWS_ACCESS_KEY_ID", "id")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "hush")
	for _, c := range []struct {
		args string
		code int
		want string
	}{
		{"node --data x --backup " + withKeys, 2, "AWS_SECRET_ACCESS_KEY"},
		{"node --data x --backup " + plain, 2, "--backup-key-file none"},
		{"up --backup " + plain, 2, "--backup-key-file none"},
		{"backup copy . " + plain, 2, "--backup-key-file none"},
		{"backup copy . " + plain + " --backup-key-file none", 1, "no backup in"},
		{"backup list . --backup-key-file none --backup-key-file k", 2, "only one of them"},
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
		o.Want(t, c.code, c.want)
		if strings.Contains(o.Stderr, "hush") {
			t.Errorf("%s prints the secret: %s", c.args, o.Stderr)
		}
	}
	if left, _ := os.ReadDir("."); len(left) > 0 {
		t.Errorf("the commands have made %v", left)
	}
}

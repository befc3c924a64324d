//go:build slow

package storecmd

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/internal/shell"
)

func TestLocalAndRemoteNeverChooseTheOtherCluster(t *testing.T) {
	for _, tc := range []struct {
		env           string
		local, remote bool
		want          string
	}{
		{"127.0.0.1:1", true, false, "127.0.0.1:7420"},
		{"127.0.0.1:1", false, true, "127.0.0.1:1"},
		{"", false, true, "--remote needs --server"},
		{"127.0.0.1:1", true, true, "--local excludes --remote"},
	} {
		t.Setenv(shell.ServerEnv, tc.env)
		c, f := new(cobra.Command), new(shell.ClientFlags)
		f.Add(c)
		err := applyPlace(c, f, tc.local, tc.remote)
		got := strings.Join(f.Servers, ",")
		if err != nil {
			got = err.Error()
		}
		if !strings.HasPrefix(got, tc.want) {
			t.Errorf("%+v: got %s", tc, got)
		}
	}
}

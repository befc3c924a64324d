package cmd

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"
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
		t.Setenv(serverEnv, tc.env)
		c, f := new(cobra.Command), new(clientFlags)
		f.add(c)
		err := f.applyPlace(c, tc.local, tc.remote)
		got := strings.Join(f.servers, ",")
		if err != nil {
			got = err.Error()
		}
		if !strings.HasPrefix(got, tc.want) {
			t.Errorf("%+v: got %s", tc, got)
		}
	}
}

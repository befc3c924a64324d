//go:build slow

package deploycmd

import (
	"os"
	"testing"
)

func TestScriptsAlwaysGetTheNameOfAClassInTheCluster(t *testing.T) {
	const terminal = "/dev/ptmx"
	for _, c := range []struct{ output, inCluster, want string }{
		{terminal, "Visits", "Class Visits is deployed.\n"},
		{terminal, "shop_Visits", "Class Visits is shop_Visits in the cluster.\n"},
		{os.DevNull, "Visits", "Class Visits is Visits in the cluster.\n"},
	} {
		f, err := os.Open(c.output)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { f.Close() })

		if got := ClassLine(f, "Visits", c.inCluster); got != c.want {
			t.Errorf("%s gets %q, want %q", c.output, got, c.want)
		}
	}
}

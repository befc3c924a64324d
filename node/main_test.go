package node

import (
	"flag"
	"testing"
)

func TestMain(m *testing.M) {
	// Tests with a cluster of their own mostly wait for it, so more run at once than there are
	// processors. The command line can still set -parallel.
	_ = flag.Set("test.parallel", "6")
	m.Run()
}

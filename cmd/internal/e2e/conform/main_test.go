//go:build slow

package conform

import (
	"os"
	"testing"

	"github.com/ringfence/ringfence/cmd"
)

// Only the slow tests link the command line, because that takes seconds.
func TestMain(m *testing.M) {
	if os.Getenv(asProgram) != "" {
		cmd.Main()
	}
	os.Exit(m.Run())
}

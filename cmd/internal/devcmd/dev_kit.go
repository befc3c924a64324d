package devcmd

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/shell"
)

// The test kits in users' projects are recognized by the names of their temporary directories.
const (
	kitPrefix      = "ringfence-test-"
	pipedKitPrefix = kitPrefix + "piped-" // the kit holds a pipe to the standard input
)

// kitWait bounds the wait for a kit's pipe after dev has ended for another reason. Ctrl-C reaches
// dev and the test at once, and either may end first.
const kitWait = 2 * time.Second

// isOfTestKit recognizes the flags that the test kits in users' projects pass. A test's node is not
// the directory's dev, or a command with --local could change a test's data instead of the user's.
func (o *devOptions) isOfTestKit() bool { return o.hasTemporaryData(kitPrefix) }

func (o *devOptions) hasTemporaryData(prefix string) bool {
	return o.basePort == 0 && strings.HasPrefix(filepath.Base(o.data), prefix)
}

// runDevForKit runs dev until the kit writes to its pipe, or the pipe closes. A pipe that closes
// without a byte means that the test's process has died, so nobody else will remove the data.
//
// local.WatchParent would not do: npm's launcher stands between the test and dev, and survives the
// test. The runner of Node.js would then wait forever for dev to close its standard error.
func runDevForKit(ctx context.Context, a *shell.App, o *devOptions, pipe io.Reader) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	abandoned := make(chan bool, 1)
	go func() {
		_, err := io.ReadFull(pipe, make([]byte, 1))
		abandoned <- err != nil
		cancel()
	}()

	err := runDev(ctx, a, o)

	select {
	case isAbandoned := <-abandoned:
		if isAbandoned {
			err = errors.Join(err, os.RemoveAll(o.data))
		}
	case <-time.After(kitWait):
	}
	return err
}

package clustertest

import (
	"context"
	"flag"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/stock"
	"github.com/ringfence/ringfence/cmd"
	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
)

// TestMain also is a user's own program, with classes of its own besides those that Main adds.
func TestMain(m *testing.M) {
	if cmdtest.BecomeProgram() {
		cmd.App{
			Classes: append(append(saleClasses(), tripClasses()...),
				actor.Define("Stuck", newStuck), actor.Define("Relay", newRelay),
				actor.Define("Diary", newDiary), actor.Define("Sheet", newSheet),
				actor.Define("Several", newSeveral), actor.Define("Books", newBooks),
				actor.Define("Crate", newCrate), actor.Define("Till", newTill),
				actor.Define("Shelf", newShelf), stock.Counter(), stock.Map()),
			Web:          newFront,
			Authenticate: knowUser,
		}.Main()
	}
	// Tests with a cluster of their own mostly wait for it, so more run at once than there are
	// processors. The command line can still set -parallel.
	_ = flag.Set("test.parallel", "4")
	code := m.Run()
	if err := sharedCluster.stop(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	for _, dir := range built.dirs {
		os.RemoveAll(dir)
	}
	os.Exit(code)
}

// Stuck has a method that runs longer than any caller in these tests waits.
type Stuck struct{}

func newStuck(context.Context, *actor.State) (*Stuck, error) { return &Stuck{}, nil }

func (*Stuck) Wait(context.Context) error {
	<-time.After(20 * time.Second)
	return nil
}

//go:build slow

package benchcmd

import (
	"fmt"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/cmd/internal/shell"
)

// TestDemoFailedExit: a claim that fails because of a call of unknown outcome is a failed claim,
// not an unknown one.
func TestDemoFailedExit(t *testing.T) {
	err := fmt.Errorf(
		"a claim failed: %w",
		&actor.Error{Code: actor.CodeDeadline, Outcome: actor.MayHaveRun,
			Message: "the time was up"},
	)
	if code := shell.ExitCode(err); code != shell.ExitUnknown {
		t.Fatalf("the claim's own error gives exit code %d: this test shows nothing", code)
	}
	if code := shell.ExitCode(demoFailed(err)); code != shell.ExitError {
		t.Errorf("exit code %d, want %d", code, shell.ExitError)
	}
	if demoFailed(nil) != nil {
		t.Error("a demonstration that went well failed")
	}
}

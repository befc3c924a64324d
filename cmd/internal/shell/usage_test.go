//go:build slow

package shell

import (
	"errors"
	"fmt"
	"testing"

	"github.com/ringfence/ringfence/actor"
)

func TestExitCodes(t *testing.T) {
	for _, c := range []struct {
		err  error
		want int
	}{
		{errors.New("some error"), 1},
		{&UsageError{"wrong"}, 2},
		{fmt.Errorf("wrapped: %w", &UsageError{"wrong"}), 2},
		{&actor.Error{Code: actor.CodeApp, Outcome: actor.Ran}, 1},
		{&actor.Error{Code: actor.CodeUnreachable, Outcome: actor.DidNotRun}, 1},
		{&actor.Error{Code: actor.CodeUnreachable, Outcome: actor.MayHaveRun}, 3},
		// An unknown outcome does not mean "did not run".
		{fmt.Errorf("wrapped: %w", &actor.Error{Code: actor.CodeDeadline}), 3},
	} {
		if got := ExitCode(c.err); got != c.want {
			t.Errorf("%v: %d, want %d", c.err, got, c.want)
		}
	}
}

func TestOneLine(t *testing.T) {
	for in, want := range map[string]string{
		"plain": "plain",
		"no cluster\nnone answered:\n  a: x\n  b: y": "no cluster; none answered: a: x; b: y",
		"none answered:\n a\n\n b\r\n":               "none answered: a; b",
		"":                                           "",
	} {
		if got := OneLine(in); got != want {
			t.Errorf("%q: got %q, want %q", in, got, want)
		}
	}
}

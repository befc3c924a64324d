//go:build slow

package objectcmd

import (
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/cmd/internal/shell"
)

func TestEpochAndTokenOnlyWhereTheyHelp(t *testing.T) {
	const short, long = "x [A/b]", "x [A/b, epoch 3, token 17]"
	for _, c := range []struct {
		code    actor.Code
		outcome actor.Outcome
		want    string
	}{
		{actor.CodeApp, actor.Ran, short},
		{actor.CodeUnknownMethod, actor.DidNotRun, short},
		{actor.CodeMoved, actor.DidNotRun, long},
		{actor.CodeNotOwner, actor.DidNotRun, long},
		{actor.CodeDeadline, actor.MayHaveRun, long},
		{actor.CodeInternal, 0, long},
	} {
		e := &actor.Error{Code: c.code, Outcome: c.outcome, Message: "x",
			Object: actor.ID{Class: "A", Key: "b"}, Epoch: 3, Token: 17}
		if got := trimLease(e); got.Error() != c.want || shell.ExitCode(got) != shell.ExitCode(e) {
			t.Errorf("%v, %v: got %q, want %q", c.code, c.outcome, got, c.want)
		}
	}
}

package node_test

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/stock"
	"github.com/ringfence/ringfence/node/admin"
	"github.com/ringfence/ringfence/node/nodetest"
)

// A misspelt token must not give a lock back that somebody else holds.
func TestCheckArgument(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := nodetest.Start(t, 1, stock.Classes()...).Client()
		for _, x := range []struct{ class, method, arg, want string }{
			{"Lock", "Release", `{"holder":"w1","tokn":999}`,
				`method Release of class Lock cannot read its argument of type stock.LockRequest: there is no field "tokn"`},
			{"Lock", "Release", `{"holder":"w1","token":999}`, ""}, {"Counter", "Increment", "null",
				"cannot use null as int64"}, {"Map", "Put", `{"a":null}`, ""},
			{"Counter", "Nope", "null", ""}, {"Nope", "Get", "null", ""},
		} {
			err := admin.CheckArgument(t.Context(), c, x.class, x.method, []byte(x.arg))
			if (err == nil) != (x.want == "") || err != nil &&
				(!strings.Contains(err.Error(), x.want) || !errors.Is(err, actor.ErrBadArgument)) {
				t.Errorf("%s(%s): %v, want %q", x.method, x.arg, err, x.want)
			}
		}
	})
}

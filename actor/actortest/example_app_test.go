package actortest_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/actortest"
)

// This calls as different users. With a cmd.App, give actortest.WithApp(app) instead of Authorize.
func ExampleAuthorize() {
	ownOnly := func(_ context.Context, a actor.Access) error {
		if a.Caller.Name != a.Object.Key {
			return errors.New("this is not your trial")
		}
		return nil
	}
	testUsers := func(t *testing.T) {
		trial := actortest.New[*Trial](t, actor.Define("Trial", NewTrial), "ann",
			actortest.Authorize(ownOnly))
		for _, name := range []string{"ann", "ben"} {
			ctx := actor.WithCaller(t.Context(), actor.Principal{Role: "user", Name: name})
			err := trial.Call(ctx, "Begin", nil, nil)
			fmt.Println(name, "is refused:", errors.Is(err, actor.ErrForbidden))
		}
	}
	runTest(testUsers)
	// Output:
	// ann is refused: false
	// ben is refused: true
}

// A user talks to a chat room, which leaves memory in between.
func ExampleObject_Connect() {
	testRoom := func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			lobby := actortest.New[*room](t, actor.Define("Room", newRoom), "lobby")
			ann, err := lobby.Connect(t.Context(),
				&actor.SocketRequest{Caller: actor.Principal{Name: "ann"}})
			if err != nil {
				t.Fatal(err)
			}
			lobby.Evict()
			if err := ann.Send(t.Context(), actor.Message{Text: "hello"}); err != nil {
				t.Fatal(err)
			}
			for range 2 {
				m, err := ann.Receive(t.Context())
				fmt.Println(m.Text, err)
			}
		})
	}
	runTest(testRoom)
	// Output:
	// ann is here <nil>
	// ann: hello <nil>
}

package nodetest_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/cmd"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/transport/client"
)

// visitsApp is the application under test. Each user may count only their own visits.
var visitsApp = cmd.App{
	Classes: []actor.Class{actor.Define("Visits", NewVisits)},
	Authenticate: func(r *http.Request) (actor.Principal, error) {
		if name, _, ok := r.BasicAuth(); ok { // yours would check the password
			return actor.Principal{Role: "user", Name: name}, nil
		}
		return actor.Principal{}, errors.New("log in first")
	},
	Authorize: func(_ context.Context, a actor.Access) error {
		if a.Caller.Role == "user" && a.Caller.Name != a.Object.Key {
			return errors.New("these are not your visits")
		}
		return nil
	},
	Web: func(c *client.Client) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			n, err := actor.Call[int](r.Context(), c.Object("Visits", "ann"), "Add", 0)
			fmt.Fprint(w, "ann: ", n, " ", err)
		})
	},
}

// This runs a whole application in virtual time: calls as a user, the web port, and a page.
func ExampleStartApp() {
	testApp := func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			c := nodetest.StartApp(t, 3, visitsApp)
			ann := actor.WithCaller(t.Context(), actor.Principal{Role: "user", Name: "ann"})
			fmt.Println(actor.Call[int](ann, c.Client().Object("Visits", "ann"), "Add", 1))

			for _, user := range []string{"", "ben@", "ann@"} {
				res, err := c.Web().Post("http://"+user+"app/v1/objects/Visits/ann/Add",
					"application/json", strings.NewReader("1"))
				if err != nil {
					t.Fatal(err)
				}
				res.Body.Close()
				fmt.Println(res.Status)
			}

			res, err := c.Web().Get("http://app/")
			if err != nil {
				t.Fatal(err)
			}
			defer res.Body.Close()
			page, _ := io.ReadAll(res.Body)
			fmt.Println(string(page))
		})
	}
	runTest(testApp)
	// Output:
	// 1 <nil>
	// 401 Unauthorized
	// 403 Forbidden
	// 200 OK
	// ann: 2 <nil>
}

// Parrot repeats each message with the name of its sender.
type Parrot struct{}

func NewParrot(context.Context, *actor.State) (Parrot, error) { return Parrot{}, nil }

func (Parrot) Accept(context.Context, *actor.Socket, *actor.SocketRequest) error { return nil }
func (Parrot) Closed(context.Context, *actor.Socket, actor.CloseReason) error    { return nil }

func (Parrot) Message(ctx context.Context, s *actor.Socket, m actor.Message) error {
	return s.Send(ctx, actor.Message{Text: actor.Caller(ctx).Name + ": " + m.Text})
}

// A socket stays open while its object goes to another node.
func ExampleCluster_Connect() {
	testParrot := func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			c := nodetest.Start(t, 3, actor.Define("Parrot", NewParrot))
			ann, err := c.Connect(t.Context(), "Parrot", "polly",
				&actor.SocketRequest{Caller: actor.Principal{Name: "ann"}})
			if err != nil {
				t.Fatal(err)
			}
			c.Stop(c.Owner("Parrot", "polly"))
			if err := ann.Send(t.Context(), actor.Message{Text: "hello"}); err != nil {
				t.Fatal(err)
			}
			m, err := ann.Receive(t.Context())
			fmt.Println(m.Text, err)
		})
	}
	runTest(testParrot)
	// Output: ann: hello <nil>
}

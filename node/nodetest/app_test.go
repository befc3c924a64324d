package nodetest_test

import (
	"context"
	"errors"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coder/websocket"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// The web port and its sockets outlive the nodes, and an update keeps the rest of the application.
// The test ends with the socket open.
func TestAppOutlivesAnUpdate(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		app, parrots := visitsApp, actor.Define("Parrot", NewParrot)
		app.Classes = append([]actor.Class{parrots}, app.Classes...)
		c := nodetest.StartApp(t, 3, app)
		dial := func(key string) (*websocket.Conn, *http.Response, error) {
			return websocket.Dial(t.Context(), "ws://ann@app/v1/objects/Parrot/"+key+"/",
				&websocket.DialOptions{HTTPClient: c.Web()})
		}
		conn, _, err := dial("ann")
		if err != nil {
			t.Fatal(err)
		}
		heard := make(chan string, 1)
		go func() { // reading answers the pings
			_, b, _ := conn.Read(t.Context())
			heard <- string(b)
			_, _, _ = conn.Read(t.Context())
		}()
		for i := range c.Len() {
			c.Update(i, parrots)
		}
		if err := conn.Write(t.Context(), websocket.MessageText, []byte("hello")); err != nil {
			t.Fatal(err)
		}
		if got := <-heard; got != "ann: hello" {
			t.Errorf("heard %q", got)
		}
		if _, res, err := dial("ben"); res == nil || res.StatusCode != http.StatusForbidden {
			t.Errorf("the socket of another user: %v", err)
		}
		if err := c.Client().Object("Visits", "ann").Call(t.Context(), "Add", 1, nil); err != nil {
			t.Error(err)
		}
		if _, err := c.Connect(t.Context(), "Visits", "ann", nil); !errors.Is(err,
			actor.ErrUnknownMethod) {
			t.Errorf("a class without sockets: %v", err)
		}
	})
}

// wakener tells when its alarm fires.
type wakener struct {
	s     *actor.State
	fired chan time.Time
}

func (w wakener) Set(ctx context.Context, at time.Time) error {
	return w.s.Storage().SetAlarm(ctx, at)
}

func (w wakener) Alarm(context.Context, actor.AlarmInfo) error {
	w.fired <- time.Now()
	return nil
}

// No node runs during Skip, so an alarm fires after it. Each node comes back with its own build.
func TestSkip(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	const years = 10 * 365 * 24 * time.Hour // if a timer kept ticking, the test would time out
	synctest.Test(t, func(t *testing.T) {
		fired := make(chan time.Time, 10)
		c := nodetest.Start(t, 3, actor.Define("Wakener",
			func(_ context.Context, s *actor.State) (wakener, error) {
				return wakener{s, fired}, nil
			}))
		ref, began := c.Client().Object("Wakener", "a"), time.Now()
		if err := ref.Call(t.Context(), "Set", began.Add(time.Hour), nil); err != nil {
			t.Fatal(err)
		}
		c.Build() // no node has this build yet
		c.Skip(years)
		if late := (<-fired).Sub(began) - years; late < 0 || late > time.Minute {
			t.Errorf("the alarm fired %v after the end of Skip", late)
		}
		c.Settle()
		if err := ref.Call(t.Context(), "Set", time.Now().Add(time.Hour), nil); err != nil {
			t.Error(err)
		}
	})
}

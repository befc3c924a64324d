package node_test

import (
	"encoding/json"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/node/wiring"
)

// The application refuses tails of the class Secret, which belongs to the Worker too.
func TestErrorsOfAWorkerSurviveAPowerLoss(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := nodetest.StartApp(t, 1, clinic{})
		_ = c.Client().Object("Patient", "a").Call(t.Context(), "Refuse", "no beds", nil) // it fails
		for _, class := range []string{"my-clinic", "Secret", "other"} {
			events := wiring.Of(c.Node(0)).Tail()
			events.Add(&tail.Record{At: time.Now(), Class: class, Error: new("x")}, true)
		}
		time.Sleep(2 * time.Second) // virtual
		c.Kill(0)
		c.Restart(0)
		wiring.Of(c.Node(0)).Tail().SetWorkers(
			map[string]string{"Patient": "my-clinic", "Secret": "my-clinic"})
		ask := func(body string) (classes []string, err error) {
			b, err := c.Client().Request(t.Context(), "", "errors", []byte(body))
			if err != nil {
				return nil, err
			}
			var list struct{ Groups []tail.ErrorGroup }
			err = json.Unmarshal(b, &list)
			for _, g := range list.Groups {
				classes = append(classes, g.Latest.Class)
			}
			slices.Sort(classes)
			return classes, err
		}
		if got, err := ask(`{"worker": "my-clinic"}`); err != nil ||
			!slices.Equal(got, []string{"Patient", "my-clinic"}) {
			t.Errorf("got %q, %v", got, err)
		}
		for _, body := range []string{`{"worker": "Secret"}`, `{"since": "yesterday"}`} {
			if got, err := ask(body); err == nil {
				t.Errorf("%s: got %q", body, got)
			}
		}
	})
}

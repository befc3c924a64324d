package nodetest_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/transport"
)

// briefRemover fails after some requests of a removal. The first one only lists what would go.
type briefRemover struct {
	deploy.Sender
	requests int
}

func (b *briefRemover) Request(ctx context.Context, to, name string, body []byte) ([]byte, error) {
	if name == "workers.remove" {
		if b.requests == 0 {
			return nil, transport.Refuse(transport.CodeOther, "interrupted")
		}
		b.requests--
	}
	return b.Sender.Request(ctx, to, name, body)
}

func TestDoctorNamesARemovalThatNobodyContinues(t *testing.T) {
	slowtest.Only(t)
	virtual(t, func(t *testing.T) {
		c := (&nodetest.Workers{}).Start(t, 2)
		mustDeploy(t, c, roomProject(1, ""), 100)
		for i := range 3 {
			wantRoom(t, c, fmt.Sprint(i), 1, 1)
		}
		remove := func(requests int, finishes bool) {
			t.Helper()
			s := &briefRemover{c.Client(), requests}
			_, _, err := deploy.Remove(t.Context(), s, "chat", deploy.Options{})
			if (err == nil) != finishes {
				t.Fatalf("after %d requests: %v", requests, err)
			}
		}
		wantInterrupted := func() {
			t.Helper()
			got := findings(t, c)
			if strings.Count(got, "workers-removal: the removal of the Worker chat ") != 1 {
				t.Errorf("got %q", got)
			}
		}

		time.Sleep(2 * time.Minute)
		for _, requests := range []int{1, 2} { // a slow removal begins, and continues
			remove(requests, false)
			time.Sleep(90 * time.Second)
			wantFindings(t, c, "")
		}
		time.Sleep(30 * time.Second)
		remove(1, false) // a list does not continue it
		wantInterrupted()

		c.Kill(0)
		c.Kill(1)
		c.Restart(0, 1)
		c.Settle()
		wantFindings(t, c, "") // a command may be about to reach the new owner
		time.Sleep(3 * time.Minute)
		wantInterrupted()

		remove(100, true)
		wantFindings(t, c, "")
		time.Sleep(2 * time.Minute)
		wantFindings(t, c, "")
		mustDeploy(t, c, roomProject(1, ""), 100)
	})
}

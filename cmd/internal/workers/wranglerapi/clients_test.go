package wranglerapi

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/client"
)

func TestClientsAreSharedBoundedAndDropped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		logins := make(chan string, 2*maxClients)
		c := &clients{dial: func(_ context.Context, secret string) (*client.Client, error) {
			logins <- secret
			if secret == "wrong" {
				return nil, errors.New("refused")
			}
			return client.New(nil)
		}}
		defer c.close()
		acquire := func(id string) (*client.Client, func()) {
			t.Helper()
			cl, release, err := c.acquire(t.Context(), id, id)
			if err != nil {
				t.Fatal(err)
			}
			return cl, release
		}
		if _, _, err := c.acquire(t.Context(), "a", "wrong"); err == nil {
			t.Fatal("a failed login gives a client")
		}
		held, release := acquire("a") // the failure is not kept
		for i := 1; i < maxClients; i++ {
			_, release := acquire(fmt.Sprint(i))
			release()
		}
		_, _, err := c.acquire(t.Context(), "b", "b")
		if transport.CodeOf(err) != transport.CodeBusy {
			t.Errorf("beyond the limit, got %v", err)
		}
		time.Sleep(2 * clientIdle)
		same, releaseSame := acquire("a")
		if same != held || len(logins) != maxClients+1 {
			t.Error("a client in use was replaced")
		}
		release()
		releaseSame()
		time.Sleep(2 * clientIdle)
		if next, _ := acquire("a"); next == held || len(c.byID) != 1 {
			t.Error("idle clients are kept")
		}
	})
}

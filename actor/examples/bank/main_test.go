//go:build slow

package main

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/actortest"
	"github.com/ringfence/ringfence/node/nodetest"
)

func TestRun(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var out strings.Builder
	if err := run(ctx, t.TempDir(), &out); err != nil {
		t.Fatalf("%v\n%s", err, out.String())
	}
	for _, want := range []string{`a yacht: no-funds`, `ann has 30.00`, `ben has 70.00`} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("want %s in\n%s", want, out.String())
		}
	}
}

// bank runs fn with accounts that have 10.00 each, and checks what they have in the end.
func bank(t *testing.T, want map[string]int64,
	fn func(t *testing.T, send func(from, to string, cents int64) error)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		cl := nodetest.Start(t, 1, account()).Client()
		for key := range want {
			if err := cl.Object("Account", key).Call(t.Context(), "Deposit", int64(1000),
				nil); err != nil {
				t.Fatal(err)
			}
		}
		fn(t, func(from, to string, cents int64) error {
			return cl.Object("Account", from).Call(t.Context(), "Send",
				Transfer{To: to, Cents: cents}, nil)
		})
		time.Sleep(time.Minute)
		for key, cents := range want {
			if n, err := actor.Call[int64](t.Context(), cl.Object("Account", key), "Balance",
				nil); n != cents || err != nil {
				t.Errorf("%s has %d, %v; want %d", key, n, err, cents)
			}
		}
	})
}

func TestSendersAreApart(t *testing.T) {
	bank(t, map[string]int64{"ann": 300, "cem": 300, "ben": 2400},
		func(t *testing.T, send func(string, string, int64) error) {
			for _, from := range []string{"ann", "cem"} {
				if err := send(from, "ben", 700); err != nil {
					t.Error(err)
				}
			}
		})
}

func TestSendToEachOther(t *testing.T) {
	bank(t, map[string]int64{"ann": 970, "ben": 1030},
		func(t *testing.T, send func(string, string, int64) error) {
			began := time.Now()
			var wg sync.WaitGroup
			for i := range int64(30) {
				wg.Go(func() {
					if err := errors.Join(send("ann", "ben", i+2),
						send("ben", "ann", i+1)); err != nil {
						t.Error(err)
					}
				})
			}
			wg.Wait()
			if took := time.Since(began); took > time.Second {
				t.Errorf("the transfers took %v", took)
			}
		})
}

// Money that can never arrive is not taken.
func TestSendToNobody(t *testing.T) {
	bank(t, map[string]int64{"ann": 1000},
		func(t *testing.T, send func(string, string, int64) error) {
			for _, to := range []string{"ann", "", strings.Repeat("x", 2000)} {
				if e := (*actor.Error)(nil); !errors.As(send("ann", to, 100), &e) ||
					e.App != "receiver" {
					t.Errorf("sending to %.20q: %v", to, e)
				}
			}
		})
}

// Later transfers do not postpone the alarm of one that waits.
func TestBusyAccountDeliversAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		ann := actortest.New[*Account](t, account(), "ann",
			actortest.Authorize(func(_ context.Context, a actor.Access) error {
				if a.Method == "Receive" && time.Since(began) < 100*time.Millisecond {
					return errors.New("not now")
				}
				return nil
			}))
		err := ann.Call(t.Context(), "Deposit", int64(1000), nil)
		for range 6 {
			err = errors.Join(err, ann.Call(t.Context(), "Send", Transfer{To: "ben", Cents: 1}, nil))
			time.Sleep(400 * time.Millisecond)
		}
		n, failed := actor.Call[int64](t.Context(), ann.Object("Account", "ben"), "Balance", nil)
		if n != 6 || errors.Join(err, failed) != nil {
			t.Errorf("ben has %d cents: %v", n, errors.Join(err, failed))
		}
	})
}

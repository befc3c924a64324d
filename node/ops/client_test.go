package ops

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/transport"
)

type senderFunc func(ctx context.Context, to, name string, body []byte) ([]byte, error)

func (f senderFunc) Request(ctx context.Context, to, name string, body []byte) ([]byte, error) {
	return f(ctx, to, name, body)
}

// TestRetryPolicy has a silent server, and one whose first response takes long.
func TestRetryPolicy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		work := 7 * time.Second
		c := New(senderFunc(func(ctx context.Context, to, _ string, _ []byte) ([]byte, error) {
			if to == "silent" {
				<-ctx.Done()
				return nil, ctx.Err()
			}
			time.Sleep(min(work, transport.AttemptTimeout(ctx)))
			if work > transport.AttemptTimeout(ctx) {
				return nil, transport.Refuse(transport.CodeBusy, "too slow")
			}
			return []byte("{}"), nil
		}), []string{"silent", "slow"}, time.Minute)
		if _, err := c.Inspect(t.Context(), "C/k"); err != nil {
			t.Fatalf("a slow request: %v", err)
		}
		work = 0
		began := time.Now()
		if _, err := c.Inspect(t.Context(), "C/k"); err != nil || time.Since(began) > 0 {
			t.Errorf("the next request has waited %v for the silent server: %v",
				time.Since(began), err)
		}
		work = time.Hour
		if _, err := c.Inspect(t.Context(), "C/k"); err == nil || !strings.Contains(err.Error(),
			"too slow") {
			t.Errorf("at the timeout: %v", err)
		}
	})
}

// TestExportLeavesOutFailedAttempts: the first attempt of a large object loses its view. The second
// fails for good.
func TestExportLeavesOutFailedAttempts(t *testing.T) {
	const first = `{"objects":[{"object":"C/a"},{"object":"C/b"}],
		"next":{"class":"C","key":"b","from":"k","view":"v"}}`
	responses := []string{first, "gone", first, "", `{"objects":[{"object":"C/c"}]}`}
	var got []string
	x := exporter{c: At(senderFunc(func(context.Context, string, string, []byte) ([]byte, error) {
		next := responses[0]
		responses = responses[1:]
		switch next {
		case "gone":
			return nil, transport.Refuse(transport.CodeGone, "the view has ended")
		case "":
			return nil, transport.Refuse(transport.CodeOther, "unreadable")
		}
		return []byte(next), nil
	}), "a"), yield: func(l Line, err error) bool {
		got = append(got, fmt.Sprint(l.Object, err))
		return true
	}}
	want := []string{"C/a<nil>", "cannot export object C/b: unreadable", "C/c<nil>"}
	if err := x.shard(t.Context(), ExportRequest{}); err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v", got, err)
	}
}

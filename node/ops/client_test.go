package ops

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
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

// TestChangesAtOldNodes: nodes of 0.1.0 have no tickets and hold no alarms. So nothing is sent
// twice, and alarms come last.
func TestChangesAtOldNodes(t *testing.T) {
	for _, unknown := range []error{
		transport.Refuse(transport.CodeOther, `the question "ticket" is not known here`),
		transport.Refuse(transport.CodeForbidden, "… it takes one of the roles node"),
	} {
		var mu sync.Mutex
		var sent []string
		c := New(senderFunc(func(_ context.Context, _, name string, body []byte) ([]byte, error) {
			if name == "ticket" {
				return nil, unknown
			}
			mu.Lock()
			defer mu.Unlock()
			sent = append(sent, name+" "+string(body))
			if name == "delete" {
				return nil, errors.New("connection reset")
			}
			return []byte("{}"), nil
		}), []string{"a", "b"}, time.Minute)
		if err := c.Delete(t.Context(), DeleteRequest{Object: "C/k"}); !errors.Is(err,
			ErrMayHaveRun) {
			t.Errorf("a deletion without a response: %v", err)
		}
		n, err := c.Import(t.Context(), func(yield func(Line, error) bool) {
			yield(ParseLine(1, []byte(`{"object":"C/k","alarm":{"at":"X"}}`)))
		}, ImportOptions{})
		want := []string{`delete {"object":"C/k"}`,
			`import {"object":"C/k","alarm":{"at":"X"},"alarm":null}`,
			`import {"alarm":{"at":"X"},"object":"C/k","part":true}`}
		if !slices.Equal(sent, want) || n.Objects != 1 || n.Held != 0 || err != nil {
			t.Errorf("sent %q: %+v, %v", sent, n, err)
		}
	}
}

// TestOldNodeSkipsNoLeftover: what is not empty there may be half of the file's object.
func TestOldNodeSkipsNoLeftover(t *testing.T) {
	c := At(senderFunc(func(_ context.Context, _, name string, _ []byte) ([]byte, error) {
		if name == "ticket" {
			return nil, transport.Refuse(transport.CodeOther, "it is not known here")
		}
		return nil, transport.Refuse(transport.CodeOther,
			"the object is not empty: delete it first")
	}), "a")
	n, err := c.Import(t.Context(), func(yield func(Line, error) bool) {
		yield(ParseLine(1, []byte(`{"object":"C/small"}`)))
		yield(ParseLine(2, []byte(`{"object":"C/alarm","alarm":{}}`)))
		yield(ParseLine(3, []byte(`{"object":"C/large","more_pages":true}`)))
	}, ImportOptions{Existing: Skip})
	if n.Skipped != 1 || n.Failed != 2 || err != nil {
		t.Errorf("%+v, %v", n, err)
	}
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

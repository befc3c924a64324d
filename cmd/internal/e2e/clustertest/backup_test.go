package clustertest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/transport/client"
)

// several stores the same number in several places with each event, and counts the events.
type several struct{ s *actor.Storage }

func newSeveral(_ context.Context, s *actor.State) (*several, error) {
	return &several{s.Storage()}, nil
}

// severalDay is when the alarm of the number 0 is due.
var severalDay = time.Date(2100, 1, 1, 0, 0, 0, 0, time.UTC)

func (o *several) Write(ctx context.Context, n int64) (int64, error) {
	ran, _, err := actor.Get[int64](ctx, o.s, "ran")
	return n, errors.Join(err, o.s.Put(ctx, "a", n), o.s.Put(ctx, "b", n),
		o.s.Put(ctx, "ran", ran+1),
		o.s.SetAlarm(ctx, severalDay.Add(time.Duration(n)*time.Second)))
}

func (*several) Alarm(context.Context, actor.AlarmInfo) error { return nil }

// exportedSeveral is a line of an export.
type exportedSeveral struct {
	Object     string
	Alarm      struct{ At time.Time }
	Idempotent []struct{ Key string }
	Storage    []struct {
		Key   string
		Value json.RawMessage
	}
}

// number returns the number that the object had at one moment, or 0 if its parts are of different
// moments. Each number was written once, with itself as the idempotency key.
func (e *exportedSeveral) number() (n int64) {
	for _, x := range e.Storage {
		v, err := strconv.ParseInt(string(x.Value), 10, 64)
		if err != nil || n != 0 && v != n {
			return 0
		}
		n = v
	}
	last := int64(0)
	for _, k := range e.Idempotent {
		i, _ := strconv.ParseInt(k.Key, 10, 64)
		last = max(last, i)
	}
	if len(e.Storage) != 3 || last != n ||
		!e.Alarm.At.Equal(severalDay.Add(time.Duration(n)*time.Second)) {
		return 0
	}
	return n
}

func linesOf(class, export string) (lines []string) {
	for line := range strings.Lines(export) {
		if strings.HasPrefix(line, `{"object":"`+class+"/") {
			lines = append(lines, line)
		}
	}
	slices.Sort(lines)
	return lines
}

// TestBackupUnderLoad exports a cluster while its objects change, and imports it into one with
// another number of nodes and shards.
func TestBackupUnderLoad(t *testing.T) {
	slowtest.Only(t)
	from := sharedCluster.get(t)
	cl, err := client.Dial(t.Context(), from.servers, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	const objects = 6
	var least atomic.Int64
	var writers sync.WaitGroup
	stop := make(chan struct{})
	end := sync.OnceFunc(func() { close(stop); writers.Wait() })
	defer end()
	write := func(cl *client.Client, i int, n int64) error {
		got, err := actor.Call[int64](t.Context(), cl.Object("Several", fmt.Sprint(i)), "Write", n,
			actor.Idempotent(fmt.Sprint(n)))
		if err == nil && got != n {
			err = fmt.Errorf("got %d, want %d", got, n)
		}
		return err
	}
	for i := range objects {
		writers.Go(func() {
			for n := int64(1); ; n++ {
				select {
				case <-stop:
					return
				default:
				}
				if err := write(cl, i, n); err != nil {
					t.Errorf("object %d: %v", i, err)
					return
				}
				if n == 20 {
					least.Add(1)
				}
			}
		})
	}
	cmdtest.Eventually(t, "each object to have some writes",
		func() bool { return least.Load() == objects })
	export := cmdtest.Run(t, "export", "--server", from.server())
	end()
	export.Want(t, 0)

	numbers := map[string]int64{}
	for _, line := range linesOf("Several", export.Stdout) {
		var e exportedSeveral
		if err := json.Unmarshal([]byte(line), &e); err != nil || e.number() < 20 {
			t.Errorf("%v: not of one moment: %s", err, line)
		}
		numbers[strings.TrimPrefix(e.Object, "Several/")] = e.number()
	}
	if len(numbers) != objects {
		t.Fatalf("exported %v", numbers)
	}

	backup := filepath.Join(t.TempDir(), "backup.jsonl")
	if err := os.WriteFile(backup, []byte(export.Stdout), 0o600); err != nil {
		t.Fatal(err)
	}
	to := cmdtest.StartNodes(t, 1, "--shards", "7")[0].Listen
	cmdtest.Run(t, "import", backup, "--server", to).Want(t, 0)
	same := func(when string) {
		t.Helper()
		again := cmdtest.Run(t, "export", "Several", "--server", to)
		if got, want := linesOf("Several", again.Stdout),
			linesOf("Several", export.Stdout); !slices.Equal(got, want) {
			t.Errorf("%s: got\n%s\nwant\n%s", when, got, want)
		}
	}
	same("after the import")
	restored, err := client.Dial(t.Context(), []string{to}, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer restored.Close()
	for i := range objects {
		if err := write(restored, i, numbers[fmt.Sprint(i)]); err != nil {
			t.Errorf("object %d: the answer of the last call is not remembered: %v", i, err)
		}
	}
	same("after calls that had run before")
}

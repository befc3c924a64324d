package plan

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/ringfence/ringfence/store/shard"
	"github.com/ringfence/ringfence/transport"
)

func TestOnlyObjectsThatTheUndoCoversAreWritten(t *testing.T) {
	named := transport.RewindPlan{Job: "k-1"}
	decided := &Job{Plan: named, Undo: "3-9", Tokens: []shard.Token{5}}
	for name, c := range map[string]struct {
		job  *Job
		rec  shard.Rewind
		want string
	}{
		"closed in time":         {decided, shard.Rewind{Job: "k-1", Token: 5}, "3-9"},
		"by an earlier owner":    {decided, shard.Rewind{Job: "k-1", Token: 4}, "3-9"},
		"by a later owner":       {decided, shard.Rewind{Job: "k-1", Token: 6}, ""},
		"for a replaced job":     {decided, shard.Rewind{Job: "k-0", Token: 5}, ""},
		"for a failed job":       {&Job{Plan: named, Error: "x"}, shard.Rewind{Job: "k-1"}, ""},
		"half written, restored": {nil, shard.Rewind{Job: "k-1", Undo: "1-2"}, "1-2"},
		"untouched, and no job":  {nil, shard.Rewind{Job: "k-1"}, ""},
	} {
		if got := c.job.UndoFor(0, c.rec); got != c.want {
			t.Errorf("%s: the undo is %q, want %q", name, got, c.want)
		}
	}
}

func TestCopiesHoldBoundedBytes(t *testing.T) {
	var keys []string
	for i := range 100 {
		keys = append(keys, fmt.Sprintf("k%03d", i))
	}
	value, emitted := make([]byte, 512<<10), 0
	c := NewCopies("C", keys, func(key string, ws []shard.Write) error {
		emitted++
		if len(ws) != 1 || !bytes.HasPrefix(ws[0].Key, shard.ObjectPrefix("C", key)) {
			t.Errorf("%s gets %d writes, from %q", key, len(ws), ws[0].Key)
		}
		return nil
	})

	for i, key := range keys {
		err := c.Add([]shard.Write{{Key: append(shard.ObjectPrefix("C", key), 'a'), Value: value},
			{Key: append(shard.ObjectPrefix("C", key+"-other"), 'a'), Value: value}})
		if held := (i + 1 - emitted) * len(value); err != nil || held > heldBytes {
			t.Fatalf("%d bytes are held, %v", held, err)
		}
	}
	for _, key := range keys {
		if _, err := c.End(key); err != nil {
			t.Fatal(err)
		}
	}
	if emitted != len(keys) {
		t.Errorf("%d batches for %d objects", emitted, len(keys))
	}
}

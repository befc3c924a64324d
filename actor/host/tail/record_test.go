package tail_test

import (
	"encoding/json"
	"fmt"
	"math"
	"testing"

	"github.com/ringfence/ringfence/actor/host/tail"
)

// TestLoggedValues: a search finds each kind of value, and a reader gets all its digits.
func TestLoggedValues(t *testing.T) {
	for _, v := range []any{int64(1234567), uint64(math.MaxUint64), true, "Text"} {
		want := fmt.Sprint(v)
		r := &tail.Record{Logs: []tail.Log{{Attrs: map[string]any{"n": v}}}}
		if f := (tail.Filter{Search: want}); !f.Match(r) {
			t.Errorf("a search does not find %s", want)
		}
		b, err := json.Marshal(r)
		if err != nil {
			t.Fatal(err)
		}
		var read tail.Record
		if err := json.Unmarshal(b, &read); err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(read.Logs[0].Attrs["n"]); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

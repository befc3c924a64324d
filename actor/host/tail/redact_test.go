package tail_test

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/actor/redact"
)

var withSecret = []redact.Worker{{Name: "shop", Secrets: map[string]string{"KEY": "hush-7"},
	Uses: []string{"C"}}}

func TestFiltersSelectByRealNamesButFindNoPartOfASecret(t *testing.T) {
	for _, c := range []struct {
		filter tail.Filter
		want   int
	}{
		{tail.Filter{Objects: []string{"C/hush-7"}, Method: "hush-7"}, 2},
		{tail.Filter{Objects: []string{"C/[secret KEY]"}}, 2},
		{tail.Filter{Search: "hus"}, 0},
		{tail.Filter{Prefix: "hus"}, 0},
	} {
		h := tail.Hub{Secrets: new(redact.Secrets)}
		add := func() {
			h.Add(&tail.Record{At: time.Now(), Class: "C", Key: "hush-7", Method: "hush-7",
				Error: new("hush-7"), Chain: []string{"C/hush-7"},
				Logs: []tail.Log{{Msg: "hush-7", Attrs: map[string]any{"a": "hush-7"}}}}, true)
		}
		add() // before the value is a secret
		h.Secrets.Update(withSecret)
		q := &tail.Question{Reader: "r", Filter: c.filter, Since: time.Hour}
		if _, err := h.Read(t.Context(), q); err != nil {
			t.Fatal(err)
		}
		if c.want > 0 && h.Interest("C", "hush-7", "hush-7") != tail.Recorded {
			t.Errorf("%+v: the event gets no record", c.filter)
		}
		add()
		a, err := h.Read(t.Context(), q)
		b, _ := json.Marshal(a)
		if err != nil || len(a.Records) != c.want || strings.Contains(string(b), "hush") {
			t.Errorf("%+v: got %s, %v; want %d records", c.filter, b, err, c.want)
		}
		h.Close()
	}
}

func TestErrorsAreRedactedBeforeTheyAreCut(t *testing.T) {
	h := tail.Hub{Secrets: new(redact.Secrets)}
	h.Secrets.Update(withSecret)
	start := strings.Repeat("x", 64<<10-4)
	h.Add(&tail.Record{Class: "C", Error: new(start + "hush-7")}, true)
	if got := strings.TrimPrefix(*h.Kept(time.Time{})[0].Error, start); got != "[sec" {
		t.Errorf("the error ends with %q", got)
	}
}

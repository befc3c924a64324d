package deploy

import (
	"context"
	"fmt"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/deploy/plan"
)

// recorder is a Sender that keeps the last request.
type recorder struct{ body []byte }

func (r *recorder) Request(_ context.Context, _, _ string, body []byte) ([]byte, error) {
	r.body = body
	return actor.Marshal(new(response))
}

func TestPreviousReleaseHearsWhatItNeeds(t *testing.T) {
	check := func(b []byte, want fields) {
		t.Helper()
		var got fields
		if err := actor.Unmarshal(b, &got); err != nil {
			t.Fatal(err)
		}
		for name, value := range want {
			if fmt.Sprint(got[name]) != fmt.Sprint(value) {
				t.Errorf("%s is %v, want %v", name, got[name], value)
			}
		}
	}

	sender := new(recorder)
	if _, err := (&asker{sender: sender}).ask(t.Context(), requestTable, &request{}); err != nil {
		t.Fatal(err)
	}
	check(sender.body, fields{"format": 3, "has_modules": true})

	b, _ := actor.Marshal(NewService(nil, nil, nil, nil).describeSelf(new(request)))
	check(b, fields{"dates": true, "hides": true, "updates": true, "windows": true,
		"reserves": true, "format": 3})

	b, _ = actor.Marshal(&response{previousResponse: responseForPrevious(
		&request{Name: requestList, Preview: true}, []plan.Report{{Process: "a"}})})
	check(b, fields{"guarded": true, "counted": []string{"a"}})
}

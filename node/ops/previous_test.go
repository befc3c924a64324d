package ops

import (
	"context"
	"strings"
	"testing"
)

func TestExportSendsWhatThePreviousReleaseNeeds(t *testing.T) {
	responses := []string{
		`{"next":{"class":"C","key":"k","database":{"from":"AQ==","head":"Ag=="},"view":"v"}}`,
		`{"view":"v"}`}
	var last string
	c := At(senderFunc(func(_ context.Context, _, _ string, body []byte) ([]byte, error) {
		next := responses[0]
		responses = responses[1:]
		last = string(body)
		return []byte(next), nil
	}), "a")
	for _, err := range c.ExportShard(t.Context(), ExportRequest{}) {
		if err != nil {
			t.Fatal(err)
		}
	}

	for _, field := range []string{`"keep_going":true`, `"causes":true`, `"held_copies":true`,
		`"head":"Ag=="`} {
		if !strings.Contains(last, field) {
			t.Errorf("the request %s lacks %s", last, field)
		}
	}
}

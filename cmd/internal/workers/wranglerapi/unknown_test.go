package wranglerapi

import (
	"net/http/httptest"
	"strings"
	"testing"
)

func TestUnknownEndpointsNameARemedy(t *testing.T) {
	for line, want := range map[string]string{
		"POST d1/database/a/time_travel/restore":  "ringfence rewind",
		"DELETE d1/database/a":                    "ringfence delete RingfenceD1",
		"DELETE storage/kv/namespaces/a/values/b": "ringfence kv key",
		"DELETE workers/scripts/shop/other":       "ringfence help",
		"GET pages/projects":                      "ringfence help",
	} {
		method, path, _ := strings.Cut(line, " ")
		_, err := refuseUnknown(&request{
			Request: httptest.NewRequest(method, root+"/accounts/0/"+path, nil)})
		if got := err.Error(); !strings.Contains(got, want) || !strings.Contains(got, path) {
			t.Errorf("%s: got %q, want %q", line, got, want)
		}
	}
}

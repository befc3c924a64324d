package admin

import (
	"strings"
	"testing"

	"github.com/ringfence/ringfence/node/ops"
)

func TestRequestsAreReadAsOtherJSON(t *testing.T) {
	var q ops.CallRequest
	err := decodeJSON([]byte("\ufeff"+`{"object":"Map/a"}`), &q)
	if q.Object != "Map/a" {
		t.Errorf("with a byte-order mark: %+v, %v", q, err)
	}
	for body, want := range map[string]string{
		`{"object":"Map/a",}`: "character 19",
		`{"argument":NaN}`:    "character 13",
		`{"object":"Map/a"`:   "unexpected end",
	} {
		if err := decodeJSON([]byte(body), &q); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", body, err, want)
		}
	}
}

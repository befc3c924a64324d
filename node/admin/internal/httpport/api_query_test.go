package httpport

import (
	"net/url"
	"strings"
	"testing"
)

func TestQueryGivesFlagsAsBooleans(t *testing.T) {
	for _, name := range []string{"secrets", "all_classes", "copy"} {
		b, err := requestOf(url.Values{name: {"true"}, "key": {"true"}})
		if err != nil || !strings.Contains(string(b), `"`+name+`":true`) ||
			!strings.Contains(string(b), `"key":"true"`) {
			t.Errorf("%s: got %s, %v", name, b, err)
		}
	}
}

package admin

import (
	"strings"
	"testing"

	"github.com/ringfence/ringfence/node/ops"
)

func TestCheckupHasWhatThePreviousReleaseNeeds(t *testing.T) {
	b, err := encodeJSON(withAbilities(ops.Checkup{Restored: true}))
	for _, field := range []string{"restored", "can_hold", "can_run_alarm"} {
		if err != nil || !strings.Contains(string(b), `"`+field+`":true`) {
			t.Errorf("%s lacks %s: %v", b, field, err)
		}
	}
}

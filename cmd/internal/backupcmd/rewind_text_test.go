//go:build slow

package backupcmd

import (
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/transport/client"
)

// TestRewindPrintsTheExactTime: cut to seconds, the time would select the moment before.
func TestRewindPrintsTheExactTime(t *testing.T) {
	var b strings.Builder
	r := &client.Rewound{Moment: "3-20", Time: time.UnixMilli(880).UTC()}
	err := writeRewound(&b, actor.ID{Class: "Cart", Key: "ann"}, "", r, false)
	if err != nil || !strings.Contains(b.String(), "3-20 of 1970-01-01T00:00:00.880Z") {
		t.Errorf("%q, %v", &b, err)
	}
}

package driver

import (
	"errors"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/internal/seam"
	"github.com/ringfence/ringfence/ring"
)

// cluster is a host whose oldest member reads a format.
type cluster struct {
	seam.Flow
	reads ring.Format
}

func (c cluster) CheckFormat(f ring.Format) error {
	if f > c.reads {
		return errors.New("the member at old:7000 runs an older version")
	}
	return nil
}

func TestRestartNeedsEveryMemberUpdated(t *testing.T) {
	err := CheckRestart(cluster{reads: ring.Format040})
	if !errors.Is(err, actor.Fail("needs-upgrade", "")) || !strings.Contains(err.Error(), "old:") {
		t.Errorf("beside 0.4.0: got %v", err)
	}
	if err := CheckRestart(cluster{reads: ring.Format050}); err != nil {
		t.Error(err)
	}
}

package health

import (
	"strings"
	"testing"

	"github.com/ringfence/ringfence/node/ops"
)

func TestQueuesAreJudgedByWhatTheyReport(t *testing.T) {
	for _, c := range []struct {
		judge func(ops.QueueStatus) ops.Finding
		queue ops.QueueStatus
		want  string
	}{
		{judgeBacklog, ops.QueueStatus{Bytes: 90, LimitBytes: 100}, "90 % full"},
		{judgeBacklog, ops.QueueStatus{LateSeconds: 1e4}, "queues purge jobs"},
		{judgeBacklog, ops.QueueStatus{Bytes: 25e9 - 150, LimitBytes: 25e9}, "full, and refuses"},
		{judgeBacklog, ops.QueueStatus{Bytes: 90, LimitBytes: 100, SetAside: 3},
			"queues set-aside discard jobs"},
		{judgeSetAside, ops.QueueStatus{SetAside: 3, SetAsideCause: "no"}, "(3 in all): no"},
		{judgeSetAside, ops.QueueStatus{SetAside: 1, FirstSetAside: "f00d"}, "ID f00d"},
		{judgePause, ops.QueueStatus{Paused: true}, "queues resume-delivery jobs"},
	} {
		c.queue.Name = "jobs"
		if x := c.judge(c.queue); !strings.Contains(x.Problem+x.Advice, c.want) {
			t.Errorf("got %+v, want %q", x, c.want)
		}
		if x := c.judge(ops.QueueStatus{Name: "of 0.3.0", Messages: 5}); x.Problem != "" {
			t.Errorf("a healthy queue has the finding %+v", x)
		}
	}
}

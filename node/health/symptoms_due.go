package health

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ringfence/ringfence/node/ops"
)

// findOverdueWork finds due work that has not begun, waits for its turn, or keeps failing. The
// hold of a restore stops all work, and counts. Held objects, paused queues and the limits of a
// class do not.
func findOverdueWork(f *Facts) []ops.Finding {
	return slices.Concat(findUnstartedWork(f), findLateWork(f), unknownClasses(f), failingWork(f),
		checkQueues(judgeLateness)(f), findHeldShards(f))
}

func judgeLateness(q ops.QueueStatus) ops.Finding {
	if q.LateSeconds < ops.FailingTime.Seconds() {
		return ops.Finding{}
	}
	return judgeBacklog(q)
}

// findUnstartedWork has one finding for each class, and one for work that cannot be read.
func findUnstartedWork(f *Facts) (all []ops.Finding) {
	var owners, unread groups
	oldest := map[string]ops.OverdueObject{}
	for _, c := range f.Checkups {
		if c.DueWork == nil {
			continue
		}
		if why := c.DueWork.Failure; why != "" {
			unread.add("cannot read which work is due: "+why, c.Node)
		}
		for _, o := range c.DueWork.Overdue {
			class := classOf(o.Object)
			owners.add(class, c.Node)
			if o.Late >= oldest[class].Late {
				oldest[class] = o
			}
		}
	}

	for _, class := range owners.keys {
		o := oldest[class]
		ids := owners.values[class]
		all = append(all, ops.Finding{Nodes: ids, Objects: []string{o.Object},
			Problem: fmt.Sprintf("alarms, schedules or runs of class %s do not begin on %s; the "+
				"work of %s has been due for %v", class, nodes(ids), o.Object, roundWait(o.Late))})
	}
	for _, x := range unread.byNodes() {
		x.Advice = "see the node's log, check its disk, and restart the node"
		all = append(all, x)
	}
	return all
}

func classOf(object string) string {
	class, _, _ := strings.Cut(object, "/")
	return class
}

func explainsOverdueWork(cause, symptom ops.Finding) bool {
	if cause.Problem == symptom.Problem {
		return true
	}

	switch cause.Cause {
	case "clocks", "damaged", "disk", "halted", "short-of-cpu", "stalled-move", "workers-behind",
		"workers-flag", "workers-nodejs":
		return len(cause.Nodes) == 0 || slices.ContainsFunc(cause.Nodes,
			func(id string) bool { return slices.Contains(symptom.Nodes, id) })
	case "failing-work", "hot-object", "import", "late-work", "quarantined", "rewind",
		"unknown-class", "workers-queue":
		return len(symptom.Objects) > 0 && slices.ContainsFunc(cause.Objects,
			func(object string) bool { return classOf(object) == classOf(symptom.Objects[0]) })
	}
	return false
}

func checkedWork(f *Facts) string {
	if f.Status.Unowned > 0 { // nobody has read the work of those shards
		return ""
	}

	text := "no alarm, schedule, message or run is overdue"
	wait := longestQueueWait(f)
	if wait != "" {
		text = "no alarm, schedule or run is overdue"
	}
	if f.Status.Held != nil || len(findLimitedSteps(f))+len(checkQueues(judgePause)(f)) > 0 {
		text += ", apart from those that were told to wait"
	}
	return coverage(f, text+wait, func(c Checkup) bool { return c.DueWork != nil })
}

// longestQueueWait returns a clause about the queue that is furthest behind, or "". Such a wait is
// no finding yet: a consumer that hangs looks like one with a backlog or a long batch.
func longestQueueWait(f *Facts) string {
	var worst ops.QueueStatus
	for _, c := range f.Checkups {
		if c.Workers == nil {
			continue
		}
		for _, q := range c.Workers.Triggers.Queues {
			if q.LateSeconds > worst.LateSeconds {
				worst = q
			}
		}
	}

	late := seconds(worst.LateSeconds)
	if late < failingFor {
		return ""
	}

	name := worst.Name
	if worst.Consumer == "" {
		name += ", which no Worker consumes,"
	}
	return fmt.Sprintf("; a message of the queue %s has been due for %v (a problem after %.0f "+
		"minutes)", name, late.Truncate(time.Second), ops.FailingTime.Minutes())
}

package health

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/node/ops"
)

// Below these bounds a queue is a burst or one slow call. Those must not fail a script that runs
// doctor.
const (
	crowdSize = 10               // refused calls, or waiting events
	lateTime  = 10 * time.Second // alerts.yaml has it, too
)

func isOverloaded(o ops.Crowded) bool {
	waiting := o.Calls + o.Messages
	return o.Refused >= crowdSize ||
		waiting >= crowdSize && max(o.Delay, time.Duration(waiting)*o.Cost) >= lateTime
}

func isShortOfCPU(q ops.CPUQueue) bool {
	return q.Refused >= crowdSize || q.Waiting >= crowdSize && q.Delay >= lateTime
}

// findHotObjects names the objects that are overloaded now or were recently, and describes the
// mailbox of the worst one.
func findHotObjects(f *Facts) []ops.Finding {
	var x ops.Finding
	var worst ops.Crowded
	refused := map[string]int{}
	add := func(node, object string, n int) {
		x.Nodes, x.Objects = with(x.Nodes, node), with(x.Objects, object)
		refused[object] = max(refused[object], n) // both sources count the same calls
	}
	for _, c := range f.Checkups {
		for _, o := range c.Crowded {
			if !isOverloaded(o) {
				continue
			}
			add(c.Node, o.Object, o.Refused)
			if cmp.Or(cmp.Compare(o.Refused, worst.Refused), cmp.Compare(o.Delay, worst.Delay)) >= 0 {
				worst = o
			}
		}
		if isShortOfCPU(c.CPU) {
			continue // such a node also refuses calls to objects that are not to blame
		}
		for _, h := range c.Hot {
			add(c.Node, h.Object, h.Refused)
		}
	}
	if len(x.Objects) == 0 {
		return nil
	}
	slices.SortStableFunc(x.Objects, func(a, b string) int { return refused[b] - refused[a] })
	total := 0
	for _, n := range refused {
		total += n
	}
	x.Problem = pick(x.Objects, "object ", "objects ") + list(x.Objects)
	if total > 0 {
		x.Problem += " refused " + formatCount(total, "call") + " recently: " +
			pick(x.Objects, "it", "they")
	}
	x.Problem += pick(x.Objects, " is", " are") + " overloaded" +
		describeMailbox(worst, pick(x.Objects, "it", worst.Object))
	return []ops.Finding{x}
}

func describeMailbox(o ops.Crowded, name string) string {
	if o.Calls+o.Messages == 0 {
		return ""
	}
	text := fmt.Sprintf("; %s and %s wait for %s", formatCount(o.Calls, "call"),
		formatCount(o.Messages, "message"), name)
	if o.Method != "" && o.Cost > 0 {
		text += fmt.Sprintf(", and its method %s takes %v", o.Method, roundWait(o.Cost))
	}
	return text
}

func findCPUShortage(f *Facts) []ops.Finding {
	var ids, methods []string
	var sum ops.CPUQueue
	for _, c := range f.Checkups {
		if !isShortOfCPU(c.CPU) {
			continue
		}
		ids = append(ids, c.Node)
		sum.Refused, sum.Delay = sum.Refused+c.CPU.Refused, max(sum.Delay, c.CPU.Delay)
		if c.CPU.Method != "" {
			methods = with(methods, c.CPU.Method)
		}
	}
	if len(ids) == 0 {
		return nil
	}
	text := nodes(ids) + pick(ids, " is", " are") + " short of CPU time"
	if sum.Refused > 0 {
		text += ", and refused " + formatCount(sum.Refused, "call") + " recently"
	}
	if sum.Delay > 0 {
		text += fmt.Sprintf("; events have waited for up to %v", roundWait(sum.Delay))
	}
	if len(methods) > 0 {
		text += "; most of the load is " + list(methods)
	}
	return []ops.Finding{{Nodes: ids, Problem: text}}
}

// backlog is the sum of one class's backlogs on some nodes. It names the oldest work of all.
type backlog struct {
	ops.Backlog
	nodes []string
}

// mergeBacklogs returns the late backlogs of a kind by class, the latest first.
func mergeBacklogs(f *Facts, kind string) (all []backlog) {
	for _, c := range f.Checkups {
		for _, b := range c.Backlogs {
			if b.Kind != kind || b.Late < lateTime {
				continue
			}
			i := slices.IndexFunc(all, func(sum backlog) bool { return sum.Class == b.Class })
			if i < 0 {
				all = append(all, backlog{b, []string{c.Node}})
				continue
			}
			sum := &all[i]
			sum.nodes = with(sum.nodes, c.Node)
			sum.Waiting, sum.Running = sum.Waiting+b.Waiting, sum.Running+b.Running
			if b.Late > sum.Late {
				sum.Late, sum.Object, sum.To = b.Late, b.Object, b.To
			}
		}
	}
	slices.SortStableFunc(all, func(a, b backlog) int { return cmp.Compare(b.Late, a.Late) })
	return all
}

func findLateWork(f *Facts) (all []ops.Finding) {
	for _, b := range mergeBacklogs(f, "due") {
		all = append(all, ops.Finding{Nodes: b.nodes, Objects: []string{b.Object},
			Problem: fmt.Sprintf("alarms, schedules or flows of class %s are up to %v late (at "+
				"least %d waiting, %d running); the oldest is that of %s",
				b.Class, roundWait(b.Late), b.Waiting, b.Running, b.Object),
			Advice: "let its handlers end sooner, as with a timeout on what they wait for, or " +
				"add nodes; the work is not lost"})
	}
	for _, b := range mergeBacklogs(f, "message") {
		all = append(all, ops.Finding{Nodes: b.nodes, Objects: with([]string{b.Object}, b.To),
			Problem: fmt.Sprintf("messages of class %s are up to %v late (at least %d waiting); "+
				"the oldest is from %s to %s", b.Class, roundWait(b.Late), b.Waiting, b.Object, b.To),
			Advice: "make the receiver's method faster, or spread the messages over more " +
				"receivers; they are not lost"})
	}
	return all
}

func findLimitedSteps(f *Facts) (all []ops.Finding) {
	for _, b := range mergeBacklogs(f, "step") {
		if binding.IsWorkflowClass(b.Class) {
			all = append(all, ops.Finding{Nodes: b.nodes, Objects: []string{b.Object},
				Problem: fmt.Sprintf("runs of %s have been queued for up to %v (at least %d "+
					"waiting, %d running); the oldest is %s", b.Class, roundWait(b.Late), b.Waiting,
					b.Running, b.Object),
				Advice: "if that is too long, raise the workflow's concurrency.limit; without " +
					"one, the runs wait for memory, so raise --workers-budget or add nodes"})
			continue
		}
		all = append(all, ops.Finding{Nodes: b.nodes, Objects: []string{b.Object},
			Problem: fmt.Sprintf("runs of %s have waited up to %v for its limit of %s on a node "+
				"(at least %d waiting); the oldest is %s", b.Class, roundWait(b.Late),
				formatCount(b.Limit, "concurrent step"), b.Waiting, b.Object)})
	}
	return all
}

func formatCount(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// roundWait rounds to two digits, or to whole seconds.
func roundWait(d time.Duration) time.Duration {
	unit := time.Microsecond
	for unit < time.Second && d >= 100*unit {
		unit *= 10
	}
	return d.Round(unit)
}

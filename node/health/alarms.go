package health

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/ringfence/ringfence/node/ops"
)

// failedAlarmsNamed is how many objects the text of a finding names.
const failedAlarmsNamed = 3

// findFailedAlarms has one finding for each class.
func findFailedAlarms(f *Facts) (all []ops.Finding) {
	var by groups
	sums := map[string]ops.FailedAlarms{}
	for _, c := range f.Checkups {
		for _, part := range c.FailedAlarms {
			by.add(part.Class, c.Node)
			old := sums[part.Class]
			sums[part.Class] = ops.FailedAlarms{Class: part.Class, Count: old.Count + part.Count,
				Partial: old.Partial || part.Partial, Some: append(old.Some, part.Some...)}
		}
	}

	for _, class := range by.keys {
		if sum := sums[class]; len(sum.Some) > 0 {
			finding := describeFailedAlarms(sum)
			finding.Nodes = by.values[class]
			all = append(all, finding)
		}
	}
	return append(all, findDroppedAlarms(f)...)
}

func describeFailedAlarms(sum ops.FailedAlarms) (out ops.Finding) {
	slices.SortFunc(sum.Some,
		func(a, b ops.FailedAlarm) int { return cmp.Compare(a.Object, b.Object) })
	for _, a := range sum.Some {
		out.Objects = with(out.Objects, a.Object)
	}

	first := sum.Some[0]
	if sum.Count == 1 {
		out.Problem = fmt.Sprintf("the alarm of %s failed at %s, and is set aside: %s",
			first.Object, stamp(first.At), first.Error)
		out.Advice = fmt.Sprintf("remove the cause, then run it with schedule run %[1]s --alarm; "+
			"or discard it with drop %[1]s --alarm", ops.ShellWord(first.Object))
		return out
	}

	least := ""
	if sum.Partial {
		least = "over "
	}
	out.Problem = fmt.Sprintf("%s%d alarms of class %s have failed and are set aside, including "+
		"those of %s; %s failed at %s: %s", least, sum.Count, sum.Class,
		list(out.Objects[:min(len(out.Objects), failedAlarmsNamed)]), first.Object,
		stamp(first.At), first.Error)
	out.Advice = fmt.Sprintf("list them with schedule failed %[1]s; remove the cause, then run "+
		"them with schedule run %[1]s --failed-alarms; or discard them with drop %[1]s "+
		"--failed-alarms", ops.ShellWord(sum.Class))
	return out
}

// findDroppedAlarms reports what members of 0.7.0 have lost during an upgrade.
func findDroppedAlarms(f *Facts) []ops.Finding {
	var ids, objects []string
	for _, c := range f.Checkups {
		for _, d := range c.DroppedAlarms {
			ids = with(ids, c.Node)
			objects = with(objects, d.Object)
		}
	}
	if len(objects) == 0 {
		return nil
	}

	return []ops.Finding{{Nodes: ids, Objects: objects,
		Problem: fmt.Sprintf(pick(objects, "the alarm of %s was", "alarms of %s were")+
			" dropped by the previous version, which does not keep failed alarms", list(objects)),
		Advice: "find the error in the node's log, fix it, and let the object set its alarm again"}}
}

package health

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/node/ops"
)

// FailingWork returns how much work has been failing for ops.FailingTime in the whole cluster.
func (f *Facts) FailingWork() (n int) {
	for _, c := range f.Checkups {
		n += c.FailingCount
	}
	return n
}

// remedies has the advice for failing work, by its reason or else by its kind. Other kinds get that
// of the check.
var remedies = map[string]string{
	"stuck": "waiting does not help; list the runs with runs CLASS --state stuck; if a step of " +
		"an Undo has failed, remove the cause and use runs retry CLASS --state stuck, or do its " +
		"work yourself and use runs resolve; otherwise deploy code that fits the runs; " +
		"delete gives a run up without undoing it",
	"newer-state": "a newer release has stored the object's state: finish the update, or after " +
		"a rollback deploy that release again or a later one; until then the work waits",
	"constructor": "fix the constructor or the upgrade of the state, and deploy it: alarms and " +
		"schedules are retried until it succeeds; to refuse a key on purpose, return an error of " +
		"actor.Fail",

	"schedule": "fix the method and deploy it, or let the object unschedule it and no longer " +
		"declare it: it is retried until it succeeds or returns an error of actor.Fail",
	"message": "fix the receiver or deploy the release that it needs, or give the message up " +
		"with drop CLASS/KEY --message ID, naming the sender: until then it holds up the " +
		"sender's later messages to that receiver",
	"limit": "let the method do its work by pages, each in an event of its own; if messages do " +
		"not leave, fix their receiver; if the storage is full, raise the StorageLimit",
	"autostart": "fix the constructor and deploy it: until it succeeds, the object declares no " +
		"schedules",
	"flow": "remove the cause of the error: the step is retried, unless Status says that the run " +
		"is stuck and needs other code; delete gives a run up without undoing it",
}

// workflowRemedies replaces remedies for the runs of workflows.
var workflowRemedies = map[string]string{
	"stuck": "waiting does not help; list the runs with runs CLASS --state stuck; if a step " +
		"has no retries, check whether it has had its effect, and then use runs resolve " +
		"CLASS/KEY --step NAME, or runs retry CLASS/KEY to run it again; if a rollback has " +
		"failed, remove the cause and use runs retry CLASS --state stuck --step NAME, or do its " +
		"work yourself and use runs resolve; otherwise deploy code that has the workflow and " +
		"fits the runs, and use runs wake CLASS --state stuck; " +
		"delete gives a run up without rollbacks",
	"flow": "remove the cause of the error: the step is retried as its retries allow, and at " +
		"once after runs retry CLASS; runs resolve gives it a result, and runs cancel terminates " +
		"the run with its rollbacks",
}

// failingSorts bounds the findings about failing work. One more counts the rest.
const failingSorts = 20

// failingSort is one sort of failing work on all nodes.
type failingSort struct {
	ops.FailingWork
	nodes []string
}

const outageFirst = "this may only be an effect of the shards without a majority, so see to " +
	"them first; if it continues afterwards, "

// mayComeFromOutage reports whether sound code fails like this when it needs a shard that is down.
func (s *failingSort) mayComeFromOutage() bool {
	return slices.Contains([]string{"constructor", "autostart", "schedule", "message", "flow"},
		cmp.Or(s.Reason, s.Kind))
}

// failingWork has one finding for each sort of work, the oldest first.
func failingWork(f *Facts) (all []ops.Finding) {
	sorts, rest := mergeFailing(f), f.FailingWork()
	for _, s := range sorts[:min(len(sorts), failingSorts)] {
		rest -= s.Count
		x := s.finding()
		if f.lacksShardMajority() && s.mayComeFromOutage() {
			x.Advice = outageFirst + x.Advice
		}
		all = append(all, x)
	}
	if rest > 0 {
		all = append(all, ops.Finding{Problem: fmt.Sprintf("more work of other classes or "+
			"methods is stuck, or has been failing for %.0f minutes: %d in all",
			ops.FailingTime.Minutes(), rest)})
	}
	return all
}

func mergeFailing(f *Facts) (sorts []*failingSort) {
	known := map[[4]string]*failingSort{}
	for _, c := range f.Checkups {
		for _, w := range c.FailingWork {
			if len(w.Oldest) == 0 {
				continue
			}
			key := [4]string{w.Kind, w.Class, w.Sort, w.Reason}
			s := known[key]
			if s == nil {
				s = &failingSort{FailingWork: ops.FailingWork{Kind: w.Kind, Reason: w.Reason}}
				known[key], sorts = s, append(sorts, s)
			}
			s.Count, s.Oldest = s.Count+w.Count, append(s.Oldest, w.Oldest...)
			s.nodes = with(s.nodes, c.Node)
		}
	}
	older := func(a, b ops.FailingItem) int { return a.Since.Compare(b.Since) }
	for _, s := range sorts {
		slices.SortStableFunc(s.Oldest, older)
		s.Oldest = s.Oldest[:min(len(s.Oldest), named)]
	}
	slices.SortStableFunc(sorts,
		func(a, b *failingSort) int { return older(a.Oldest[0], b.Oldest[0]) })
	return sorts
}

// finding describes the oldest item in full, and the others by how they differ from it.
func (s *failingSort) finding() ops.Finding {
	first, kind := s.Oldest[0], s.Kind
	if kind == "flow" && first.Name != "" {
		kind = "step" // the name is the step's, and the class is the flow
	}
	x := ops.Finding{Nodes: s.nodes, Objects: []string{first.Object},
		Advice: cmp.Or(remedies[s.Reason], remedies[s.Kind]),
		Problem: fmt.Sprintf("%s %s has been failing since %s%s: %s", kind,
			workName(s.Kind, first), stamp(first.Since), triesOf(first), first.LastError)}
	var others []string
	for _, item := range s.Oldest[1:] {
		if item.Method == first.Method {
			item.Method = ""
		}
		text := workName(s.Kind, item) + triesOf(item)
		if item.LastError != first.LastError {
			text += fmt.Sprintf(": %.100s", item.LastError)
		}
		x.Objects, others = with(x.Objects, item.Object), append(others, text)
	}
	if s.Count > len(s.Oldest) {
		others = append(others, "…")
	}
	if s.Count > 1 {
		x.Problem += fmt.Sprintf("; %d more like it: %s", s.Count-1, strings.Join(others, "; "))
	}
	class, _, _ := strings.Cut(first.Object, "/")
	if advice := workflowRemedies[cmp.Or(s.Reason, s.Kind)]; advice != "" &&
		binding.IsWorkflowClass(class) {
		x.Advice = strings.ReplaceAll(advice, "CLASS", class)
	}
	if s.Reason == "stuck" {
		count := fmt.Sprintf("%d runs of %s are stuck: ", s.Count, class)
		if s.Count == 1 {
			count = fmt.Sprintf("1 run of %s is stuck: ", class)
		}
		x.Problem, x.Advice = count+x.Problem, strings.ReplaceAll(x.Advice, "CLASS", class)
	}
	return x
}

func workName(kind string, item ops.FailingItem) string {
	text := item.Object
	if kind == "message" {
		text = item.Name + " of " + text + " to " + item.To
	} else if kind == "limit" {
		text = "reached: " + text
	} else if kind == "constructor" {
		text = "of " + text
	} else if item.Name != "" {
		text = fmt.Sprintf("%q of %s", item.Name, text)
	}
	if item.Method != "" {
		text += " (method " + item.Method + ")"
	}
	return text
}

func triesOf(item ops.FailingItem) string {
	if item.Tries == 1 {
		return ", 1 try"
	}
	return fmt.Sprintf(", %d tries", item.Tries)
}

// unknownClasses has one finding for each class.
func unknownClasses(f *Facts) (all []ops.Finding) {
	var by, in groups
	for _, c := range f.Checkups {
		for _, object := range c.Unserved {
			class, _, _ := strings.Cut(object, "/")
			by.add(class, c.Node)
			in.add(class, object)
		}
	}
	for _, class := range by.keys {
		ids, objects := by.values[class], in.values[class]
		all = append(all, ops.Finding{Nodes: ids, Objects: objects, Problem: fmt.Sprintf(
			"alarms or schedules of objects such as %s are due, and wait: %s %s not know the class",
			objects[0], nodes(ids), pick(ids, "does", "do")), Advice: adviceOnUpload(f, class)})
	}
	return all
}

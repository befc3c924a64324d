package health

import (
	"fmt"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/node/ops"
)

func imports(f *Facts) []ops.Finding {
	var objects []string
	for _, c := range f.Checkups {
		if c.AwaitsImport != "" {
			objects = with(objects, c.AwaitsImport)
		}
	}
	if len(objects) == 0 {
		return nil
	}
	return []ops.Finding{{Objects: objects,
		Problem: "an import has not finished: objects such as " +
			objects[0] + " are half stored, or their alarms are held, with their schedules, " +
			"messages and expiry"}}
}

// closedObjects has one finding for each reason why rewinds have not ended.
func closedObjects(f *Facts) (all []ops.Finding) {
	var by, in groups
	for _, c := range f.Checkups {
		for _, o := range c.Closed {
			by.add(o.Error, c.Node)
			in.add(o.Error, o.Object)
		}
	}
	for _, why := range in.keys {
		objects := in.values[why]
		text := fmt.Sprintf(pick(objects, "object %s is closed for a rewind",
			"objects %s are closed for a rewind"), list(objects))
		if why != "" {
			text += " that is stuck: " + why
		}
		all = append(all, ops.Finding{Nodes: by.values[why], Objects: objects, Problem: text})
	}
	return all
}

// notices groups the mistakes in classes, which each node has met in another object first.
func notices(f *Facts) []ops.Finding {
	const seen = " (first seen in "
	var by, in groups
	for _, c := range f.Checkups {
		for _, text := range c.Notices {
			if mistake, object, ok := strings.Cut(text, seen); ok {
				text = mistake
				in.add(text, strings.TrimSuffix(object, ")"))
			}
			by.add(text, c.Node)
		}
	}
	all := by.byNodes()
	for i, text := range by.keys {
		if all[i].Objects = in.values[text]; len(all[i].Objects) > 0 {
			all[i].Problem += seen + list(all[i].Objects) + ")"
		}
	}
	return all
}

// findSyncedMethods has one finding for each method.
func findSyncedMethods(f *Facts) (all []ops.Finding) {
	var in groups
	last := map[string]time.Time{}
	for _, c := range f.Checkups {
		for _, m := range c.Synced {
			class, _, _ := strings.Cut(m.Object, "/")
			method := class + "." + m.Method
			in.add(method, m.Object)
			if m.At.After(last[method]) {
				last[method] = m.At
			}
		}
	}
	for _, method := range in.keys {
		objects := in.values[method]
		all = append(all, ops.Finding{Objects: objects, Problem: fmt.Sprintf(
			"%s filled its batch or outbox in %s and was synced in the middle, last at %s: "+
				"if such a run fails or its node dies, its retry repeats the synced writes",
			method, list(objects), stamp(last[method]))})
	}
	return all
}

// quarantined has one finding for each method.
func quarantined(f *Facts) (all []ops.Finding) {
	var g groups
	last := map[string]ops.Quarantined{}
	for _, q := range f.Status.Quarantined {
		class, _, _ := strings.Cut(q.Object, "/")
		key := class + "." + q.Method
		g.add(key, q.Object)
		if !q.Until.Before(last[key].Until) {
			last[key] = q
		}
	}
	for _, key := range g.keys {
		objects := g.values[key]
		all = append(all, ops.Finding{Objects: objects, Problem: fmt.Sprintf(pick(objects,
			"object %s does not run until %s: nodes stopped answering while its",
			"objects %s do not run, the last until %s: nodes stopped answering while their")+
			" method %s ran, which may have crashed them",
			list(objects), stamp(last[key].Until), last[key].Method),
			Advice: quarantineAdvice(objects[0])})
	}
	return all
}

// quarantineAdvice is empty unless the object is a store, whose methods the user cannot fix.
func quarantineAdvice(object string) string {
	switch class, _, _ := strings.Cut(object, "/"); {
	case class == binding.ClassQueue, class == binding.ClassCron:
		return "if the logs of those nodes show a crash, fix the Worker's handler and deploy it; " +
			"otherwise wait"
	case binding.IsStoreClass(class):
		return "wait; if the logs of those nodes show a crash, send this store smaller requests, " +
			"or give the nodes more memory"
	}
	return ""
}

func stamp(t time.Time) string { return t.UTC().Format(time.RFC3339) }

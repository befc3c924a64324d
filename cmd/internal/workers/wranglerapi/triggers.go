package wranglerapi

import (
	"cmp"
	"encoding/hex"
	"fmt"
	"maps"
	"net/http"
	"slices"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/cmd/workers/wrangler"
	"github.com/ringfence/ringfence/node/access"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/deploy/plan"
)

const codeNoWorkflow = 10200

// listTriggerRoutes returns the endpoints for cron triggers, consumers and the settings of
// workflows. The ID of a queue is its name in hexadecimal, and that of a consumer is the name of
// its Worker.
func (s *Server) listTriggerRoutes() []route {
	const consumers = account + "/queues/{queue}/consumers"
	const workflow = account + "/workflows/{workflow}"
	return []route{
		{pattern: "PUT " + script + "/schedules", right: access.Deploy, answer: s.putSchedules},
		{pattern: "POST " + consumers, right: access.Deploy, answer: s.putConsumer},
		{pattern: "PUT " + consumers + "/{worker}", right: access.Deploy, answer: s.putConsumer},
		{pattern: "DELETE " + consumers + "/{worker}", right: access.Deploy,
			answer: s.deleteConsumer},
		{pattern: "GET " + workflow, right: access.Watch, answer: getWorkflow},
		{pattern: "PUT " + workflow, right: access.Deploy, answer: s.putWorkflow},
	}
}

// changeTriggers deploys the running code again if edit changes the set of its bindings.
func (s *Server) changeTriggers(q *request, what string, edit func(*deploy.Upload) error) error {
	return s.changeWorker(q, func(w *workerState) error {
		stable, _, err := w.openRunning()
		if err != nil {
			return err
		}
		u := stable.copyUpload()
		if err := edit(u); err != nil || isSameSet(u.External, stable.upload.External) {
			return err
		}
		if w.Split.Next != "" {
			return fmt.Errorf("cannot change %s while two versions share the traffic; first give "+
				"one 100 %% with `wrangler versions deploy`", what)
		}
		u.Migrations = w.listApplied(stable)
		o := w.newOptions("Wrangler has changed " + what)
		o.Amends = true
		_, err = s.redeploy(q, w, u, o)
		return err
	})
}

func isSameSet[T comparable](a, b []T) bool {
	collect := func(all []T) map[T]bool {
		set := map[T]bool{}
		for _, e := range all {
			set[e] = true
		}
		return set
	}
	return maps.Equal(collect(a), collect(b))
}

func (s *Server) putSchedules(q *request) (any, error) {
	var all []struct {
		Cron string `json:"cron"`
	}
	if err := q.readJSON(&all); err != nil {
		return nil, err
	}
	err := s.changeTriggers(q, "the cron triggers", func(u *deploy.Upload) error {
		u.External = slices.DeleteFunc(u.External,
			func(b binding.Binding) bool { return b.Kind == binding.Cron })
		for _, e := range all {
			b := binding.Binding{Kind: binding.Cron, Target: e.Cron}
			if !slices.Contains(u.External, b) {
				u.External = append(u.External, b)
			}
		}
		return nil
	})
	return map[string]any{"schedules": all}, err
}

// findOwner returns the first Worker of the token's whose stable version has such a binding, or "".
func findOwner(t *plan.Table, matches func(binding.Binding) bool) string {
	workers := cmp.Or(t, new(plan.Table)).Workers
	for _, name := range slices.Sorted(maps.Keys(workers)) {
		w := workers[name]
		if v := w.Version(w.Split.Stable); v != nil && slices.ContainsFunc(v.External, matches) {
			return name
		}
	}
	return ""
}

func matchConsumer(queue string) func(binding.Binding) bool {
	return func(b binding.Binding) bool { return b.Kind == binding.Consumer && b.Target == queue }
}

func readQueueName(q *request) (string, error) {
	name, err := hex.DecodeString(q.PathValue("queue"))
	if err != nil {
		return "", fmt.Errorf("%.40q is not the ID of a queue", q.PathValue("queue"))
	}
	return string(name), nil
}

func (s *Server) putConsumer(q *request) (any, error) {
	var body struct {
		Type     string         `json:"type"`
		Worker   string         `json:"script_name"`
		Dead     string         `json:"dead_letter_queue"`
		Settings map[string]any `json:"settings"`
	}
	queue, err := readQueueName(q)
	if err := cmp.Or(err, q.readJSON(&body)); err != nil {
		return nil, err
	}
	entry := map[string]any{"queue": queue, "type": body.Type}
	if body.Dead != "" {
		entry["dead_letter_queue"] = body.Dead
	}
	for key, value := range body.Settings { // under the names of the Wrangler file
		switch ms, isNumber := value.(float64); {
		case value == nil:
		case key == "batch_size":
			entry["max_batch_size"] = value
		case key == "max_wait_time_ms" && isNumber:
			entry["max_batch_timeout"] = ms / 1000
		case key == "max_retries", key == "max_concurrency", key == "retry_delay":
			entry[key] = value
		default:
			return nil, fmt.Errorf("cannot consume the queue %s: Ringfence does not have the "+
				"setting %.40s; remove it", queue, key)
		}
	}
	b, err := wrangler.ReadConsumer(entry)
	if err != nil {
		return nil, fmt.Errorf("cannot consume the queue %s: %w", queue, err)
	}
	q.worker = cmp.Or(q.worker, body.Worker)
	if err := q.checkWorker(q.worker); err != nil {
		return nil, err
	}
	t, _, err := deploy.List(q.Context(), q.client)
	if err != nil {
		return nil, err
	}
	// The plan advises to deploy the other Worker without its consumer, which Wrangler would keep.
	if other := findOwner(t, matchConsumer(queue)); other != "" && other != q.worker {
		return nil, fmt.Errorf("cannot consume the queue %s: the Worker %s does so already; first "+
			"run `wrangler queues consumer remove %[1]s %[2]s`", queue, other)
	}
	err = s.changeTriggers(q, b.Describe(), func(u *deploy.Upload) error {
		u.External = append(slices.DeleteFunc(u.External, matchConsumer(queue)), b)
		return nil
	})
	return map[string]string{"consumer_id": q.worker, "queue_name": queue}, err
}

func (s *Server) deleteConsumer(q *request) (any, error) {
	queue, err := readQueueName(q)
	if err != nil {
		return nil, err
	}
	b := binding.Binding{Kind: binding.Consumer, Target: queue}
	return nil, s.changeTriggers(q, b.Describe(), func(u *deploy.Upload) error {
		u.External = slices.DeleteFunc(u.External, matchConsumer(queue))
		return nil
	})
}

func getWorkflow(q *request) (any, error) {
	name := q.PathValue("workflow")
	t, _, err := deploy.List(q.Context(), q.client)
	worker := findOwner(t,
		func(b binding.Binding) bool { return b.DeclaresWorkflow() && b.Target == name })
	if err == nil && worker == "" {
		err = refuse(http.StatusNotFound, codeNoWorkflow, "no Worker has the workflow %.64s", name)
	}
	return map[string]string{"name": name, "script_name": worker}, err
}

// setWorkflow gives u the settings of a workflow, if u declares that.
func setWorkflow(u *deploy.Upload, to binding.Binding) {
	for i, b := range u.External {
		if b.DeclaresWorkflow() && b.Target == to.Target {
			u.External[i].Props = to.Props
		}
	}
}

// putWorkflow changes only the settings. The upload has declared the workflow with its class.
func (s *Server) putWorkflow(q *request) (any, error) {
	var entry map[string]any
	if err := q.readJSON(&entry); err != nil {
		return nil, err
	}
	q.worker, _ = entry["script_name"].(string)
	if err := q.checkWorker(q.worker); err != nil {
		return nil, err
	}
	entry["name"] = q.PathValue("workflow")
	b, err := wrangler.ReadWorkflow(q.worker, entry)
	if err != nil {
		return nil, fmt.Errorf("cannot change the workflow %.64s: %w", entry["name"], err)
	}
	err = s.changeTriggers(q, b.Describe(), func(u *deploy.Upload) error {
		declares := func(o binding.Binding) bool {
			return o.Kind == b.Kind && o.Target == b.Target && o.Export == b.Export
		}
		if !slices.ContainsFunc(u.External, declares) {
			return fmt.Errorf("cannot change %s: %s does not run it with the class %s; run "+
				"`wrangler deploy`", b.Describe(), q.worker, b.Export)
		}
		setWorkflow(u, b)
		return nil
	})
	return map[string]string{"name": b.Target, "script_name": q.worker}, err
}

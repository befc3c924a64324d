package fit

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/ring/util/script"
)

func TestScripts(t *testing.T) {
	script.Play(t, "testdata/*.txt", func(_ *testing.T, text string) string { return play(text) })
}

// play runs the commands of a script. Lines that begin with a space are their output.
//
//	cluster MEMBER…: a new one; each member is node, silent, old, or bare, which lacks Node.js
//		and a sandbox
//	has WORKER OPTION…: it is deployed
//	deploy WORKER OPTION…
func play(text string) string {
	var out strings.Builder
	var c *Cluster
	for line := range strings.Lines(text) {
		if strings.HasPrefix(line, " ") {
			continue
		}
		out.WriteString(line)

		switch words := append(strings.Fields(line), "#"); words[0] {
		case "#":
		case "cluster":
			c = parseCluster(words[1 : len(words)-1])
		default:
			for _, said := range do(c, words[0], parseRequest(words[1], words[2:len(words)-1])) {
				out.WriteString("  " + said + "\n")
			}
		}
	}
	return out.String()
}

func do(c *Cluster, command string, q *Request) (said []string) {
	if command == "has" {
		c.Table.Workers[q.Worker] = &plan.Worker{Name: q.Worker, Hosts: q.Hosts,
			FollowsFile: q.Hosts == nil, Split: plan.Split{Stable: "v"},
			Versions: []plan.Version{{ID: "v", External: q.External}}}
		return nil
	}

	d, err := Decide(c, q)
	if err != nil {
		return []string{"refused: " + err.Error()}
	}
	said = []string{fmt.Sprintf("%s, %d bindings, missing %v, hosts %v, routes %v", d.Engine,
		len(d.External), len(d.Missing), d.Hosts, d.Routes)}
	if omitted := len(q.Local) - len(d.Local); omitted > 0 {
		said = append(said, fmt.Sprint("local bindings omitted: ", omitted))
	}
	for _, warning := range d.Warnings {
		said = append(said, "warning: "+warning)
	}
	return said
}

func parseCluster(words []string) *Cluster {
	c := &Cluster{Table: &plan.Table{Workers: map[string]*plan.Worker{}}}
	for i, kind := range words {
		name := string(rune('a' + i))
		m := Member{Name: "node " + name, Addr: name, Silent: kind == "silent",
			KnowsLoaders: kind == "node" || kind == "bare"}
		if kind == "bare" {
			m.NoV8 = "lacks Node.js"
			m.NoLoaders = "lacks a sandbox"
		}
		c.Members = append(c.Members, m)
	}
	return c
}

var samples = map[string]binding.Binding{
	"kv":       {Kind: binding.KV, Name: "KV", Target: "notes"},
	"workflow": {Kind: binding.Workflow, Name: "JOB", Target: "job", Export: "Job"},
	"limited": {Kind: binding.Workflow, Name: "JOB", Target: "job", Export: "Job",
		Props: `{"concurrency":2}`},
}

func parseRequest(worker string, options []string) *Request {
	q := &Request{Worker: worker, ExportNames: []string{"Job"}}
	flags := map[string]*bool{"wasm": &q.HasWasm, "dev": &q.Dev, "only-routes": &q.OnlyRoutes,
		"allow-missing": &q.AllowMissing, "auxiliary": &q.Auxiliary}
	for _, o := range options {
		switch name, value, _ := strings.Cut(o, "="); name {
		case "bind":
			q.External = append(q.External, samples[value])
		case "local":
			q.Local = append(q.Local, binding.Binding{Kind: binding.Kind(value), Name: "X"})
		case "missing":
			q.Missing = map[string]string{"X": value}
		case "exports":
			q.ExportNames = []string{value}
		case "hosts":
			q.Hosts = strings.Split(value, ",")
		case "routes":
			q.Routes = strings.Split(value, ",")
		case "routes-of":
			q.RoutesOf = value
		default:
			*flags[name] = true
		}
	}
	return q
}

package plan

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/ring/util/script"
)

func TestScripts(t *testing.T) {
	script.Play(t, "testdata/*.txt", func(_ *testing.T, text string) string { return play(text) })
}

// play runs the commands of a script. Lines that begin with a space are their output.
//
//	deploy WORKER VERSION [OPTION…]   rollback WORKER [VERSION]
//	put WORKER NAME VALUE             delete WORKER NAME
//	announce ID COMMAND…              switch ID, abort ID, expire MINUTES
//	repeat N COMMAND…                 # in it counts
//	versions WORKER, manifests, names, import, workers, undeploy WORKER
//	settings WORKER                   forget WORKER, send-all WORKER VERSION
//	get URL…                          again ID: may that announcement be repeated?
//	mail RECIPIENT…                   old-undeploy WORKER
//	upload WORKER VERSION [OPTION…]   no-history WORKER
//	name NAME: of the cluster         old-class WORKER CLASS
//	stored WORKER alone|before|default: it is public, as only a stored table can say
//	as WORKER COMMAND…: a deployer of that Worker sends it
func play(text string) string {
	p := player{}
	for line := range strings.Lines(text) {
		if strings.HasPrefix(line, " ") {
			continue
		}
		p.out.WriteString(line)
		if words := strings.Fields(line); len(words) > 0 && words[0] != "#" {
			p.do(words)
		}
	}
	return p.out.String()
}

type player struct {
	t     Table
	out   strings.Builder
	count int
	name  string // of the cluster
	scope *Scope
	first map[string]*Worker // of each announcement
}

func (p *player) say(format string, args ...any) {
	for line := range strings.Lines(fmt.Sprintf(format, args...) + "\n") {
		p.out.WriteString("  " + line)
	}
}

func (p *player) do(w []string) {
	p.count++
	switch w[0] {
	case "name":
		p.name = w[1]
	case "stored":
		stored := p.t.Workers[w[1]]
		stored.Private = false
		if w[2] == "default" {
			stored.Hosts = append([]string{OtherHosts}, stored.Hosts...)
		} else {
			stored.Exposed = Exposure(w[2])
		}
	case "no-history":
		delete(p.t.Names.Tags, w[1]+suffixHistory)
	case "as":
		p.scope = &Scope{Workers: w[1:2]}
		p.do(w[2:])
		p.scope = nil
	case "announce":
		p.announce(w[1], w[2:])
	case "switch":
		p.complete(w[1])
	case "abort":
		p.say("number %d", p.t.Abort(w[1]))
	case "expire":
		minutes, _ := strconv.Atoi(w[1])
		p.t.Expire(int64(minutes) * 60_000)
		p.say("%d pending", len(p.t.Pending))
	case "repeat":
		n, _ := strconv.Atoi(w[1])
		before := p.out.String()
		for i := range n {
			p.out.Reset()
			p.out.WriteString(before)
			p.do(strings.Fields(strings.ReplaceAll(strings.Join(w[2:], " "), "#", fmt.Sprint(i+1))))
		}
	case "versions":
		var ids []string
		for _, v := range p.t.Workers[w[1]].Versions {
			ids = append(ids, v.ID)
		}
		p.say("%s", trim(fmt.Sprint(ids)))
	case "workers":
		p.listWorkers()
	case "get":
		for _, url := range w[1:] {
			p.say("%s: %s", url, cmp.Or(NewRouter(&p.t).Find(parseRequest(url)), "nobody"))
		}
	case "mail":
		for _, to := range w[1:] {
			p.say("%s: %s", to, cmp.Or(p.t.EmailRouter().Find(to), "nobody"))
		}
	case "old-undeploy": // as an owner of 0.5.0 does it
		delete(p.t.Workers, w[1])
	case "again":
		p.say("%v", cmp.Or(p.t.CheckUnchanged(p.first[w[1]]), errors.New("it may")))
	case "settings":
		s := p.t.FindSettings(w[1])
		p.say("max_delay %v, sockets %s, inherited %v", s.Delay, s.Sockets, s.Inherited)
	case "forget": // as if 0.3.0 had deployed it
		p.t.Names.deleteSettings(w[1])
	case "old-class": // WORKER CLASS, under that name, as 0.3.0 has deployed it
		p.t.Names = p.t.Names.clone()
		p.t.Names.Classes[w[2]] = Class{Worker: w[1], Export: w[2]}
	case "manifests":
		p.say("%s", trim(fmt.Sprint(p.t.Manifests())))
	case "names":
		for _, name := range keys(p.t.Names.Classes) {
			c := p.t.Names.Classes[name]
			p.say("%s: %s.%s secret %.2x%s", name, cmp.Or(c.Worker, "Go"), cmp.Or(c.Export, name),
				c.Secret, map[bool]string{true: " deleted"}[c.Deleted])
		}
	case "import": // a reader's export, into a new cluster
		names := p.t.Names
		p.t = Table{}
		p.say("%v", p.t.Adopt(names))
	default:
		if id := fmt.Sprint("d", p.count); p.announce(id, w) {
			p.complete(id)
		}
	}
}

func (p *player) listWorkers() {
	for _, name := range keys(p.t.Workers) {
		w := p.t.Workers[name]
		line := fmt.Sprintf("%s: default %v, private %v, env %v", name, w.IsDefault(), w.Private,
			cmp.Or(w.stable(), new(Version)).Bindings)
		if w.Exposed != "" {
			line += ", exposed " + string(w.Exposed)
		}
		p.say("%s", line)
	}
}

func (p *player) announce(id string, w []string) bool {
	c := &Change{ID: id, Worker: w[1], Seed: []byte(id), ConsoleHost: p.name, Scope: p.scope}
	switch w = append(w, ""); w[0] {
	case "deploy":
		c.Kind, c.Code = KindDeploy, parseCode(w[2], w[3:len(w)-1])
	case "edit": // as the editor deploys
		c.Kind, c.Code = KindDeploy, parseCode(w[2], w[3:len(w)-1])
		c.Code.AllowMissing, c.Over = true, &p.t.Workers[c.Worker].Split
	case "upload":
		c.Kind, c.Code = KindUpload, parseCode(w[2], w[3:len(w)-1])
	case "rollback":
		c.Kind, c.Version = KindRollback, w[2]
	case "send-all": // as the console rolls back
		c.Kind, c.Version, c.Over = KindRollback, w[2], &p.t.Workers[c.Worker].Split
	case "undeploy":
		c.Kind = KindUndeploy
	case "put":
		c.Kind, c.Secret, c.Value = KindPutSecret, w[2], w[3]
		if kib, err := strconv.Atoi(strings.TrimSuffix(w[3], "KiB")); err == nil {
			c.Value = strings.Repeat("x", kib<<10)
		}
	case "delete":
		c.Kind, c.Secret = KindDeleteSecret, w[2]
	}
	pending, err := p.t.Announce(c)
	if err != nil {
		p.say("refused: %s", trim(err.Error()))
	} else if c.Kind == KindUpload {
		p.say("table %d: %d uploads", p.t.Head.Number, len(p.t.Workers[c.Worker].Uploads))
	} else if pending == nil {
		p.say("complete already")
	} else {
		p.first = clone(p.first)
		p.first[id] = pending.Worker
	}
	return pending != nil
}

// trim takes the padding off the IDs of versions.
func trim(s string) string { return strings.ReplaceAll(s, "~", "") }

func (p *player) complete(id string) {
	pending := p.t.Announced(id)
	n, err := p.t.Switch(id)
	if err != nil {
		p.say("refused: %v", err)
		return
	}
	if pending == nil {
		p.say("table %d", n)
		return
	}
	w := pending.Worker
	line := fmt.Sprintf("table %d: %s", n, cmp.Or(w.Split.Stable, "no version"))
	if w.Split.Next != "" {
		line += fmt.Sprintf(", %s has %d %%", w.Split.Next, w.Split.Percent)
	}
	var classes, bindings map[string]string
	if v := w.Version(w.Split.Stable); v != nil {
		classes, bindings = v.Classes, v.Bindings
	}
	for _, part := range [][2]any{{"classes", classes}, {"env", bindings}, {"hosts", w.Hosts},
		{"secrets", keys(w.Secrets)}, {"deleted", pending.Deleted}} {
		if s := strings.TrimPrefix(fmt.Sprint(part[1]), "map"); s != "[]" {
			line += fmt.Sprint("; ", part[0], " ", s)
		}
	}
	if delay, _ := w.FindDelay(n - 1); delay > 0 {
		line += fmt.Sprint("; deferred ", delay)
	}
	p.say("%s", trim(line))
	for _, warning := range pending.Warnings {
		p.say("warning: %s", trim(warning))
	}
}

// parseCode reads options. A migration is TAG:+New,-Deleted,Old>New,^Transferred.
func parseCode(version string, options []string) *Code {
	c := &Code{Manifest: (version + "~~~~~~~~~~~~")[:versionDigits], Percent: 100,
		GoClasses: []string{"Counter"}, Reserved: []string{"RingfenceFile"},
		Bindings: map[string]string{}, Declared: map[string]Declared{}}
	for _, o := range options {
		name, value, _ := strings.Cut(o, "=")
		list := strings.FieldsFunc(value, func(r rune) bool { return r == ',' })
		switch name {
		case "dev":
			c.Dev = true
		case "engine":
			c.Engine = program.Engine(value)
		case "percent":
			c.Percent, _ = strconv.Atoi(value)
		case "code":
			c.Exports, c.ExportNames = list, list
		case "max-delay":
			c.MaxDelay, _ = strconv.ParseInt(value, 10, 64)
			c.HasStrategy = true
		case "delay":
			ms, _ := strconv.ParseInt(value, 10, 64)
			c.Delay = &ms
		case "sockets":
			c.Sockets = Sockets(value)
		case "keep":
			c.Keep = list
		case "allow-missing":
			c.AllowMissing = true
		case "prefers-private":
			c.PrefersPrivate = true
		case "services", "script_name", "teleport": // WORKER or WORKER.Export
			for _, e := range list {
				target, export, _ := strings.Cut(e, ".")
				c.External = append(c.External, binding.Binding{Kind: binding.Kind(name),
					Name: strings.ToUpper(cmp.Or(export, target)), Target: target, Export: export})
			}
		case "workflows": // NAME.Class, or NAME@WORKER for a script_name
			for _, e := range list {
				e, worker, isBound := strings.Cut(e, "@")
				target, export, _ := strings.Cut(e, ".")
				b := binding.Binding{Kind: binding.Workflow, Name: strings.ToUpper(target),
					Target: target, Export: export}
				if isBound {
					b.Props = fmt.Sprintf(`{"script_name":%q}`, worker)
				}
				c.External = append(c.External, b)
			}
		case "go":
			c.GoClasses = list
		case "crons", "consumers": // _ stands for a space
			for _, e := range list {
				c.External = append(c.External, binding.Binding{Kind: binding.Kind(name),
					Target: strings.ReplaceAll(e, "_", " ")})
			}
		case "hosts":
			c.Hosts = &list
		case "file": // a Wrangler file with these routes, and no --host
			c.Routes, c.FollowsFile = list, true
		case "email-address", "addresses": // the flag, and the key of the file
			c.Email = &Email{Addresses: list, FromFile: name == "addresses"}
		case "take-email-from":
			c.Email.TakeFrom = value
		case "preview":
			c.Preview = value
		case "workers-dev":
			c.WorkersDev = WorkersDev(value)
		case "keeps-address":
			c.KeepsAddress = true
		case "only-routes":
			c.OnlyRoutes = true
		case "require":
			c.Required = list
		case "empty":
			c.Empty = list
		case "bind":
			for _, class := range list {
				c.Bindings[strings.ToUpper(class)] = class
			}
		case "exports":
			for _, e := range list {
				class, state, _ := strings.Cut(e, ":")
				state, to, _ := strings.Cut(state, ">")
				c.Declared[class] = Declared{state, to}
			}
		default:
			c.Migrations = append(c.Migrations, parseMigration(o))
		}
	}
	return c
}

func parseMigration(s string) Migration {
	tag, steps, _ := strings.Cut(s, ":")
	tag = strings.Replace(tag, "<", " before ", 1) // as for a step that Wrangler sends without a tag
	m := Migration{Tag: tag, Renamed: map[string]string{}}
	for step := range strings.FieldsFuncSeq(steps, func(r rune) bool { return r == ',' }) {
		switch step[0] {
		case '+':
			m.New = append(m.New, step[1:])
		case '-':
			m.Deleted = append(m.Deleted, step[1:])
		case '^':
			m.Transferred = append(m.Transferred, step[1:])
		default:
			from, to, _ := strings.Cut(step, ">")
			m.Renamed[from] = to
		}
	}
	return m
}

package js

import (
	"maps"
	"slices"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/redact"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/js/internal/value"
	"github.com/ringfence/ringfence/actor/workers/program"
)

// This file keeps the secrets of one Worker out of the logs and the exceptions of another.

// redactor replaces secrets with their names. Its zero value hides nothing.
type redactor struct{ secrets redact.Secrets }

func (r *redactor) Replace(text string) string { return r.secrets.Text(redact.Anyone, text) }

// replaceLong leaves short secrets in a text by which programs decide. One may be "Error".
func (r *redactor) replaceLong(text string) string { return r.secrets.Text("", text) }

// updateRedactor must be called with the lock held.
func (rt *Runtime) updateRedactor(v *version) {
	if !rt.cfg.ShowSecrets {
		secrets := gatherSecrets(hostOf(v.Program), slices.Collect(maps.Keys(rt.kept)))
		v.redactor.secrets.Update([]redact.Worker{{Name: redact.Anyone, Secrets: secrets}})
	}
}

// affectedWorkers returns the Workers that may have further secrets to hide once these programs are
// kept. Requests wait during Keep, so it must not gather the secrets of each Worker from all others.
// Call it with the lock held.
func (rt *Runtime) affectedWorkers(programs []*program.Program) map[string]bool {
	all := slices.AppendSeq(slices.Clone(programs), maps.Keys(rt.versions))
	affected := map[string]bool{}
	for _, p := range programs {
		if !rt.kept[p] && !affected[p.Worker] {
			maps.Copy(affected, findConnected(p.Worker, all))
		}
	}
	return affected
}

// gatherSecrets returns the secrets of own, and of the Workers that bindings connect it to: those
// pass tokens to each other, and the receiver may log them. It leaves unrelated Workers out,
// because hiding a common word in a known text would reveal it.
func gatherSecrets(own *program.Program, all []*program.Program) map[string]string {
	connected := findConnected(own.Worker, append(all, own))
	secrets, known := map[string]string{}, map[string]bool{}
	for name, text := range own.Secrets {
		secrets[name], known[text] = text, true
	}
	for _, p := range all {
		for name, text := range p.Secrets {
			if !connected[p.Worker] || known[text] {
				continue
			}
			for name += " of " + p.Worker; secrets[name] != ""; { // the secret is being changed
				name += "'"
			}
			secrets[name], known[text] = text, true
		}
	}
	return secrets
}

// findConnected follows bindings in both directions.
func findConnected(worker string, all []*program.Program) map[string]bool {
	found := map[string]bool{worker: true}
	for before := 0; len(found) > before; {
		before = len(found)
		for _, p := range all {
			for _, target := range binding.ListWorkers(p.External) {
				if found[p.Worker] || found[target] {
					found[p.Worker], found[target] = true, true
				}
			}
		}
	}
	return found
}

// viewVersion returns the version of p for its secrets and stacks. It does not keep it in memory.
func (rt *Runtime) viewVersion(p *program.Program) *version {
	rt.mu.Lock()
	defer rt.mu.Unlock()
	v := rt.version(p)
	if len(v.isolates) == 0 {
		rt.sweep(v)
	}
	return v
}

// originKey is ORIGIN of runtime/host.js.
const originKey = "ringfence:origin"

// redactThrown returns an encoded exception without secrets, for storage, or nil if it is
// unreadable. Its name keeps short secrets, as in thrown.
func (v *version) redactThrown(encoded []byte, name string) []byte {
	if len(encoded) == 0 || v.redactor.secrets.Version() == 0 {
		return encoded
	}

	b, err := value.ReplaceTexts(encoded, originKey, func(text string) string {
		if text == name || text == "Error" {
			return v.redactor.replaceLong(text)
		}
		return v.redactor.Replace(text)
	})
	if err != nil {
		return nil
	}
	return b
}

// screenReply returns a reply as the instance may see it. An exception of another Worker loses that
// Worker's secrets, which libraries put into their messages unasked. Its stack is mapped here,
// since the caller has the wrong source map. from may be nil.
func (in *instance) screenReply(from *program.Program, reply []byte) []byte {
	return in.iso.rt.screenReply(from, in.iso.version.Worker, reply)
}

func (rt *Runtime) screenReply(from *program.Program, toWorker string, reply []byte) []byte {
	how, b, _ := unwrap(reply, "")
	if how != threw || from == nil || from.Worker == toWorker {
		return reply
	}
	v := rt.viewVersion(from)
	b, err := value.ReplaceTexts(b, originKey, func(text string) string {
		return position.ReplaceAllStringFunc(v.redactor.Replace(text), v.stacks.place)
	})
	if err != nil {
		return nil // decodeResult reports that
	}
	return wrap(string(threw), b)
}

// screenObjectReply is screenReply for the reply of an object.
func (in *instance) screenObjectReply(from actor.ID, reply []byte) []byte {
	if how, _, _ := unwrap(reply, ""); how != threw {
		return reply
	}
	return in.screenReply(in.findProgram(from), reply)
}

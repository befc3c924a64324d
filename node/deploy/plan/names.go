package plan

import (
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor/workers/binding"
)

const maxClassName = 64 // as actor.MaxClassBytes

var errClasses = fmt.Errorf("a cluster has at most %d classes of Workers, with the deleted ones",
	MaxClasses)

// live returns the names in the cluster of a Worker's classes, by their names in the code.
func (n Names) live(worker string) map[string]string {
	all := map[string]string{}
	for name, c := range n.Classes {
		if c.Worker == worker && worker != "" && !c.Deleted {
			all[c.Export] = name
		}
	}
	return all
}

// ForeseeName returns the name in the cluster that a class of a Worker has, or would get now. Of
// code, it reads only GoClasses and Reserved.
func (n Names) ForeseeName(worker, class string, code *Code) string {
	if name, ok := n.live(worker)[class]; ok {
		return name
	}
	if name := n.reservedName(worker, class); name != "" {
		return name
	}
	return n.freeName(worker, class, code)
}

// freeName returns the name in the cluster for a new class: its own, or else WORKER_Class.
//
// No name is given twice, not even that of a deleted class. Its objects may still be stored, and
// the new class would start with their data. That also holds for runs of a removed workflow, which
// no table lists. So no new class gets a name that a workflow could have.
func (n Names) freeName(worker, class string, code *Code) string {
	reserved := n.Reservations()
	free := func(name string) bool {
		_, used := n.Classes[name]
		return !used && name == asClassName(name, "") &&
			!slices.Contains(code.GoClasses, name) && !slices.Contains(code.Reserved, name) &&
			!binding.IsWorkflowClass(name) && reserved[name].Worker == ""
	}
	name, long := class, worker+"_"+class
	if binding.IsWorkflowClass(asClassName(long, "")) { // or no suffix would help
		long = "W" + long
	}
	if !free(name) {
		name = asClassName(long, "")
	}
	for i := 2; !free(name); i++ {
		name = asClassName(long, fmt.Sprint("_", i))
	}
	return name
}

// asClassName makes a valid name of a class that ends in suffix.
func asClassName(s, suffix string) string {
	s = strings.Map(func(r rune) rune {
		if isWord(r) {
			return r
		}
		return '_'
	}, s)
	if s == "" || s[0] == '_' || s[0] <= '9' {
		s = "W" + s
	}
	return s[:min(len(s), maxClassName-len(suffix))] + suffix
}

func isWord(r rune) bool {
	return r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || r == '_'
}

func (d *draft) secret(class string) []byte { return classSecret(d.c.Seed, class) }

func classSecret(seed []byte, class string) []byte {
	mac := hmac.New(sha256.New, seed)
	mac.Write([]byte(class))
	return mac.Sum(nil)
}

// takeOver gives a Worker of dev the classes of others that it exports. So its objects stay when
// the project gets another name, or when `dev --from` reads those of another environment. A Worker
// that stays or is bound is a different project, and keeps its classes.
func (d *draft) takeOver(code *Code) {
	if !d.Alone {
		return
	}
	own, bound := d.Names.live(d.Worker.Name), binding.ListWorkers(code.External)
	for _, name := range keys(d.Names.Classes) {
		c := d.Names.Classes[name]
		if !d.removes(c.Worker) || slices.Contains(bound, c.Worker) {
			continue
		}
		if c.Worker != "" && !c.Deleted && own[c.Export] == "" &&
			slices.Contains(code.Exports, c.Export) &&
			d.Names.reservedName(d.Worker.Name, c.Export) == "" {
			if tag := d.Names.Tags[c.Worker]; len(own) == 0 && tag != "" {
				d.Names.Tags[d.Worker.Name] = tag
			}
			c.Worker, own[c.Export] = d.Worker.Name, name
			d.Names.Classes[name] = c
		}
	}
}

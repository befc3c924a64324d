// Command apidiff [-all] OLD NEW compares what two checkouts of this module export to its users,
// and fails if a program that compiles with OLD may not compile with NEW.
//
// The comparison is that of golang.org/x/exp/apidiff. Two things are added. Of the packages that
// are not public only the types that users meet count; with -all, so does every exported name
// outside internal packages. And a type that moved to another package, with an alias at its old
// place, is compared with the type there: apidiff alone calls each use of it a change.
package main

import (
	"flag"
	"fmt"
	"go/token"
	"go/types"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/exp/apidiff"
)

const module = "github.com/ringfence/ringfence/"

// public are the packages that users import: all that they export counts.
var public = []string{"actor", "actor/actortest", "actor/flow", "actor/sqlite", "actor/stock",
	"transport/client", "transport/web", "node", "node/nodetest", "cmd", "cmd/workers", "bench",
	"cmd/otel"}

func main() {
	all := flag.Bool("all", false, "count the names of every package that a program can import")
	keep := flag.String("keep", "", "a `file` that keeps the types of OLD, which must never change")
	flag.Parse()
	if flag.NArg() != 2 {
		fmt.Fprintln(os.Stderr, "usage: apidiff [-all] [-keep FILE] OLD NEW   (two checkouts)")
		os.Exit(2)
	}
	changes, err := compare(flag.Arg(0), flag.Arg(1), *keep, *all)
	if err != nil {
		fmt.Fprintln(os.Stderr, "apidiff:", err)
		os.Exit(2)
	}
	for _, c := range changes {
		fmt.Println(c)
	}
	if len(changes) > 0 {
		fmt.Printf("%d changes break programs of users: keep the old name beside the new one\n",
			len(changes))
		os.Exit(1)
	}
}

// compare returns the changes from one checkout to the other that break users.
func compare(oldDir, newDir, keep string, all bool) ([]string, error) {
	was, err := loadKept(oldDir, keep)
	if err != nil {
		return nil, err
	}
	is, err := load(newDir, token.NewFileSet(), 0)
	if err != nil {
		return nil, err
	}
	promised := func(path string) bool {
		return slices.Contains(public, path) || all && !strings.Contains("/"+path+"/", "/internal/")
	}
	shown := reachable(was, promised)
	moved := movedTypes(was, is)
	var out []string
	for _, p := range slices.Sorted(maps.Keys(was)) {
		counts := func(name string) bool {
			return promised(p) || shown[module+p+"."+name]
		}
		if is[p] == nil {
			if slices.ContainsFunc(was[p].Scope().Names(), counts) {
				out = append(out, p+": the package is gone")
			}
			continue
		}
		out = append(out, broken(was[p], is[p], moved, counts)...)
		for to, names := range movedFrom(moved, p) {
			out = append(out, broken(was[p], is[to], moved, func(name string) bool {
				return names[name] && counts(name)
			})...)
		}
	}
	slices.Sort(out)
	return slices.Compact(out), nil
}

var (
	// about finds the name that a change is about: "Config.Data: removed", "(*Node).Stop: …".
	about   = regexp.MustCompile(`^\(?\*?(\w+)`)
	retyped = regexp.MustCompile(`(?s)^(.*: changed from )(.*)( to )(.*)$`)
)

// broken compares two packages and returns what breaks users of the names that count.
func broken(was, is *types.Package, moved map[string]string,
	counts func(name string) bool) []string {
	var out []string
	for _, c := range apidiff.Changes(was, is).Changes {
		name := about.FindStringSubmatch(c.Message)
		if c.Compatible || name != nil && !counts(name[1]) {
			continue
		}
		if strings.Contains(c.Message, ": value changed from ") && mayChange(was, name[1]) {
			continue
		}
		if m := retyped.FindStringSubmatch(c.Message); m != nil &&
			m[2] == asBefore(m[4], was.Path(), moved) {
			continue // only the place of a type is another
		}
		out = append(out, strings.TrimPrefix(was.Path(), module)+": "+c.Message)
	}
	return out
}

// mayChange reports whether a constant may get another value: the version, and constants that only
// the module's own code is meant to use.
func mayChange(p *types.Package, name string) bool {
	path := strings.TrimPrefix(p.Path(), module)
	return path == "node" && name == "Version" || !slices.Contains(public, path)
}

var qualified = regexp.MustCompile(regexp.QuoteMeta(module) + `[\w/]+\.\w+`)

// asBefore writes a type of the new checkout as the package at path would have written it in the
// old one.
func asBefore(text, path string, moved map[string]string) string {
	return qualified.ReplaceAllStringFunc(text, func(name string) string {
		if old, ok := moved[name]; ok {
			name = old
		}
		return strings.TrimPrefix(name, path+".")
	})
}

// movedTypes maps the full name of each type that left its package for another one to its old name.
func movedTypes(was, is map[string]*types.Package) map[string]string {
	out := map[string]string{}
	for path, p := range was {
		for _, name := range p.Scope().Names() {
			before, ok := p.Scope().Lookup(name).(*types.TypeName)
			if !ok || before.IsAlias() || is[path] == nil {
				continue
			}
			now, ok := is[path].Scope().Lookup(name).(*types.TypeName)
			if !ok || !now.IsAlias() {
				continue
			}
			t, ok := types.Unalias(now.Type()).(*types.Named)
			if ok && t.Obj().Name() == name && t.Obj().Pkg() != nil &&
				strings.HasPrefix(t.Obj().Pkg().Path(), module) {
				out[t.Obj().Pkg().Path()+"."+name] = p.Path() + "." + name
			}
		}
	}
	return out
}

// movedFrom returns the names that left package p, by the package in which they are now.
func movedFrom(moved map[string]string, p string) map[string]map[string]bool {
	out := map[string]map[string]bool{}
	for newName, oldName := range moved {
		name, ok := strings.CutPrefix(oldName, module+p+".")
		if !ok {
			continue
		}
		to := strings.TrimSuffix(strings.TrimPrefix(newName, module), "."+name)
		if out[to] == nil {
			out[to] = map[string]bool{}
		}
		out[to][name] = true
	}
	return out
}

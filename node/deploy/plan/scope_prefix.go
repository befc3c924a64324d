package plan

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor/workers/binding"
)

// An entry of Scope.Workers that ends in * stands for all Workers whose names begin with the rest.

// IsPrefix reports whether an entry of Scope.Workers ends in *.
func IsPrefix(entry string) bool { return strings.HasSuffix(entry, "*") }

// CheckScopeEntry returns an error unless Scope.Workers can have the entry.
func CheckScopeEntry(entry string) error {
	if !strings.Contains(entry, "*") {
		return CheckName(entry)
	}
	if !isName(strings.TrimSuffix(entry, "*")) {
		return fmt.Errorf("%.100q cannot be the name of a Worker; put one * after the beginning "+
			"of a name, as in shop-pr-*", entry)
	}
	return nil
}

// covers never matches the empty name with a prefix: that is the owner of the Go classes.
func covers(entry, worker string) bool {
	prefix, isPrefix := strings.CutSuffix(entry, "*")
	return entry == worker || isPrefix && prefix != "" && strings.HasPrefix(worker, prefix)
}

// Expand returns s with an entry for each Worker of t, and each further name, that a prefix covers.
//
// It leaves out the names of built-in classes and of workflows. Workers and classes share the names
// in the records of events, and with a prefix it is the deployer who chooses a Worker's name.
func (t *Table) Expand(s *Scope, further ...string) *Scope {
	if !slices.ContainsFunc(s.Workers, IsPrefix) {
		return s
	}

	names := slices.DeleteFunc(append(keys(t.Workers), further...), func(name string) bool {
		return !s.Has(name) || strings.HasPrefix(name, "Ringfence") || binding.IsWorkflowClass(name)
	})
	names = append(names, s.Workers...)
	slices.Sort(names)
	return &Scope{Workers: slices.Compact(names), Free: s.Free}
}

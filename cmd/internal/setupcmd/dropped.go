package setupcmd

import (
	"maps"
	"slices"
	"strings"
	"unicode"

	"github.com/spf13/pflag"

	"github.com/ringfence/ringfence/cmd/internal/nodecmd"
	"github.com/ringfence/ringfence/cmd/internal/shell/system"
)

// warnOfDropped names each flag and each entry of a list that the flags after -- take from the
// node. The names of the flags are not enough: after migrate, a list has entries that the user
// never gave, so an unchanged command line would cut Workers off the internet without a word.
func (s *setup) warnOfDropped() {
	if s.nodeArgs == nil || s.old == nil {
		return
	}

	defined := nodecmd.NewNode(s.app).Flags()
	before := parseArgs(defined, s.old.replaceableArgs())
	after := parseArgs(defined, s.replaceableArgs())
	dropped, keeping := compareArgs(before, after, parseArgs(defined, s.nodeArgs))
	if len(dropped) > 0 {
		s.warn("the flags after -- replace the earlier ones, so these are dropped: %s; to keep "+
			"them, repeat the command with `-- %s`", strings.Join(dropped, ", "), keeping)
	}

	limit := before["fetch-allow"].values
	if len(limit) > 0 && !slices.Contains(limit, "public") && !s.namesFlag("fetch-allow") &&
		slices.Contains(after["fetch-allow"].values, "public") {
		s.warn("Workers may now connect to the whole internet; to keep the limit, repeat the "+
			"command with `%s` after --", argSet{"fetch-allow": before["fetch-allow"]})
	}
}

// replaceableArgs returns the node's arguments that flags after -- can replace, including the
// default of --fetch-allow.
func (s *settings) replaceableArgs() (args []string) {
	if s.hasFlag("workers") && s.findFlag("fetch-allow") == "" {
		args = formatFlag("fetch-allow", "public")
	}
	for name, value := range s.Flags {
		if !s.namesFlag(name) && !slices.Contains(ownFlags, name) {
			args = append(args, formatFlag(name, value)...)
		}
	}
	return append(args, s.NodeArgs...)
}

// An argSet has arguments of the node, by the names of their flags.
type argSet map[string]argument

type argument struct {
	values   []string // the entries of a list, or at most one value
	isList   bool
	isJoined bool // an = must join the value to its flag
}

// flagWithPaths is the one list that is not separated by commas: the flag is repeated instead.
const flagWithPaths = "geoip"

// parseArgs also accepts flags that are not defined, since another release may have stored them.
func parseArgs(defined *pflag.FlagSet, args []string) argSet {
	isSeparator := func(r rune) bool { return r == ',' || unicode.IsSpace(r) }
	all := argSet{}
	for i, arg := range args {
		flag, isFlag := strings.CutPrefix(arg, "--")
		if !isFlag || flag == "" {
			continue
		}
		name, value, isJoined := strings.Cut(flag, "=")
		if !isJoined && i+1 < len(args) && !strings.HasPrefix(args[i+1], "--") {
			value = args[i+1]
		}

		a := argument{isJoined: isJoined}
		if f := defined.Lookup(name); f != nil {
			_, a.isList = f.Value.(pflag.SliceValue)
		}
		switch {
		case name == flagWithPaths:
			a.values = append(all[name].values, value)
		case a.isList:
			a.values = append(all[name].values, strings.FieldsFunc(value, isSeparator)...)
		case value != "":
			a.values = []string{value}
		}
		all[name] = a
	}
	return all
}

// compareArgs describes what before has and after lacks. keeping is given with all of that added.
func compareArgs(before, after, given argSet) (dropped []string, keeping argSet) {
	keeping = maps.Clone(given)
	for _, name := range slices.Sorted(maps.Keys(before)) {
		old := before[name]
		next, stays := after[name]
		lost := lostValues(old.values, next.values)
		_, isGiven := given[name]

		switch {
		case stays && len(lost) == 0:
		case !isGiven:
			dropped = append(dropped, argSet{name: old}.String())
			keeping[name] = old
		case !old.isList, slices.Contains(lost, "none"), slices.Contains(next.values, "none"):
			// The values exclude each other, so the user has chosen between them.
		default:
			dropped = append(dropped, strings.Join(lost, " and ")+" (of --"+name+")")
			next.values = slices.Concat(lost, next.values)
			keeping[name] = next
		}
	}
	return dropped, keeping
}

// lostValues does not count an entry NAME=VALUE that only gets another value.
func lostValues(before, after []string) []string {
	kept := map[string]bool{}
	for _, entry := range after {
		name, _, _ := strings.Cut(entry, "=")
		kept[name] = true
	}
	return slices.DeleteFunc(slices.Clone(before), func(entry string) bool {
		name, _, _ := strings.Cut(entry, "=")
		return kept[name]
	})
}

// String returns the arguments in a form that can be pasted into a shell.
func (s argSet) String() string {
	var words []string
	for _, name := range slices.Sorted(maps.Keys(s)) {
		a := s[name]
		switch {
		case len(a.values) == 0:
			words = append(words, "--"+name)
		case name == flagWithPaths:
			for _, path := range a.values {
				words = append(words, "--"+name, path)
			}
		case a.isJoined:
			words = append(words, "--"+name+"="+strings.Join(a.values, ","))
		default:
			words = append(words, "--"+name, strings.Join(a.values, ","))
		}
	}
	return joinWords(words, system.QuoteWord)
}

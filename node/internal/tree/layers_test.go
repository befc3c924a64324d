package tree

import (
	"path"
	"slices"
	"strings"
	"testing"
)

// layers are the rules for imports within the module, apart from those of tests. An import must
// satisfy every rule that covers its package. A new package falls under the rules of its folder.
var layers = []struct {
	rule              string
	packages, imports packageSet
}{
	{"the ring is the lowest layer",
		"ring/...", "ring/..."},
	{"the utilities know nothing of the product",
		"ring/util/...", "ring/util/..."},
	{"the transport knows neither storage nor the host",
		"transport/...",
		"transport/... ring ring/util/... actor actor/codec/... actor/host/index " +
			"actor/hosting actor/tracing"},
	{"storage knows no classes, and opens no connection to a node",
		"store/...", "store/... ring ring/util/... transport transport/saved"},
	{"objects see only the interface of a shard, and no node",
		"actor/... -actor/examples/...",
		"actor/... ring ring/util/... store/shard transport transport/subscription " +
			"transport/web/..."},
	{"the host knows no SQL, flows or Workers",
		"actor/host/...",
		"... -actor/sqlite/... -actor/flow/... -actor/internal/run/... -actor/workers/..."},
	{"features reach the host only through package actor",
		"actor/sqlite/... actor/flow/... actor/internal/run/... actor/stock actor/workers/...",
		"... -actor/host -store/..."},
	{"a node knows no commands, and links no feature that a program may leave out",
		"node/...", "... -cmd/... -bench/... -actor/sqlite -actor/workers/js -actor/flow"},
	{"commands and benchmarks reach the host and the replicas only through a node",
		"cmd/... bench/...", "... -actor/host -store/replica/..."},
	{"the shell and the other helpers know no command",
		"cmd/internal/... " + excludeGroups(), allowGroups("")},
	{"these groups of commands stand alone",
		"cmd/internal/statuscmd cmd/internal/objectcmd cmd/internal/deploycmd",
		allowGroups("")},
	{"backupcmd and storecmd use only objectcmd",
		"cmd/internal/backupcmd cmd/internal/storecmd", allowGroups("objectcmd")},
	{"movecmd uses only objectcmd and storecmd",
		"cmd/internal/movecmd", allowGroups("objectcmd storecmd")},
	{"nodecmd uses only backupcmd", "cmd/internal/nodecmd", allowGroups("backupcmd")},
	{"setupcmd uses only nodecmd", "cmd/internal/setupcmd", allowGroups("nodecmd")},
	{"benchcmd uses only nodecmd", "cmd/internal/benchcmd", allowGroups("nodecmd")},
	{"devcmd uses only nodecmd, statuscmd and deploycmd",
		"cmd/internal/devcmd", allowGroups("nodecmd statuscmd deploycmd")},
	{"a program without Workers links none of their stores",
		"cmd", "... -cmd/internal/storecmd -cmd/internal/movecmd -cmd/workers"},
	{"examples use only what applications may import",
		"actor/examples/...", packageSet(strings.Join(forApplications, " "))},
}

// groups are the packages in cmd/internal that have commands.
const groups = "backupcmd benchcmd deploycmd devcmd movecmd nodecmd objectcmd setupcmd " +
	"statuscmd storecmd"

func excludeGroups() packageSet {
	return packageSet(strings.ReplaceAll(" "+groups, " ", " -cmd/internal/"))
}

// allowGroups returns all packages, except cmd and the groups that are not named.
func allowGroups(names string) packageSet {
	set := "... -cmd" + excludeGroups()
	for name := range strings.FieldsSeq(names) {
		set += packageSet(" cmd/internal/" + name)
	}
	return set
}

// packageSet is a list of patterns, separated by spaces. As for the go command, "a/..." matches a
// and every package below it. A pattern that begins with "-" excludes its packages.
type packageSet string

func (s packageSet) contains(pkg string) (found bool) {
	for pattern := range strings.FieldsSeq(string(s)) {
		pattern, excludes := strings.CutPrefix(pattern, "-")
		prefix, isTree := strings.CutSuffix(pattern, "...")
		if pattern == pkg || isTree && strings.HasPrefix(pkg+"/", prefix) {
			found = !excludes
		}
	}
	return found
}

// findBrokenRule returns a rule that forbids pkg to import imp, or "".
func findBrokenRule(pkg, imp string) string {
	covered := false
	for _, l := range layers {
		if l.packages.contains(pkg) {
			if !l.imports.contains(imp) {
				return l.rule
			}
			covered = true
		}
	}
	if !covered {
		return "a new top-level folder needs a rule in layers"
	}
	if slices.Contains(pure, pkg) && !slices.Contains(pure, imp) &&
		!packageSet("actor actor/codec/... actor/hosting actor/internal/... "+
			"actor/workers/program transport actor/flow/runs node/ops").contains(imp) {
		return "a pure package imports only pure packages, and those that declare shared types"
	}
	return ""
}

func TestImportsFollowTheLayers(t *testing.T) {
	for dir, src := range readModule(t) {
		for imp, file := range src.imports {
			if imp, ok := strings.CutPrefix(imp, module+"/"); ok {
				if rule := findBrokenRule(dir, imp); rule != "" {
					t.Errorf("%s imports %s, but %s", path.Join(dir, file), imp, rule)
				}
			}
		}
	}
}

func TestLayersForbidImports(t *testing.T) {
	for pkg, imp := range map[string]string{
		"ring/new":               "transport",
		"transport":              "store/shard",
		"store/new":              "actor",
		"actor/new":              "store/replica",
		"actor/host/new":         "actor/sqlite/pagefile",
		"actor/workers/js":       "actor/host",
		"node/new":               "cmd",
		"cmd/new":                "store/replica",
		"actor/examples/new":     "node/ops",
		"store/replica/group":    "store",
		"cmd/internal/shell":     "cmd/internal/nodecmd",
		"cmd/internal/new":       "cmd/internal/statuscmd",
		"cmd/internal/statuscmd": "cmd/internal/objectcmd",
		"cmd/internal/nodecmd":   "cmd/internal/devcmd",
		"cmd/internal/devcmd":    "cmd",
		"cmd":                    "cmd/internal/storecmd",
		"nodes":                  "ring",
	} {
		if findBrokenRule(pkg, imp) == "" {
			t.Errorf("%s may import %s", pkg, imp)
		}
	}
}

package tree

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const module = "github.com/ringfence/ringfence"

// mayImport is who may import whom within the module, tests apart. A name that ends in /... stands
// for every package below it. A package that no row names fails the test: its place must be decided
// before it is written.
var mayImport = []struct {
	packages []string
	imports  []string
}{
	{[]string{"ring/decode", "ring/script", "actor/codec/...", "transport/freeport",
		"transport/hedge", "transport/outage", "node/slowtest", "node/internal/tree",
		"actor/internal/..."}, nil},
	{[]string{"actor/codec"}, []string{"actor/codec/..."}},
	{[]string{"actor"}, []string{"actor/codec", "actor/internal/..."}},
	{[]string{"ring"}, []string{"ring/decode"}},
	{[]string{"ring/gossip"}, []string{"ring"}},
	{[]string{"transport"}, []string{"ring", "actor/codec/..."}},
	{[]string{"store/shard"}, []string{"ring", "ring/decode"}},
	{[]string{"store/audit"}, []string{"ring", "store/shard"}},
	{[]string{"store"}, []string{"ring", "ring/decode", "store/shard"}},
	{[]string{"transport/tcp", "transport/inmem", "transport/subscription"},
		[]string{"transport", "ring"}},
	{[]string{"transport/secure"}, []string{"transport", "transport/saved", "transport/tcp"}},
	{[]string{"transport/client"}, []string{"ring", "actor", "transport", "transport/secure",
		"actor/host/index",
		"transport/hedge", "transport/saved", "transport/subscription", "transport/tcp"}},
	{[]string{"store/replica/group"}, []string{"ring", "store/shard"}},
	{[]string{"store/replica"}, []string{"ring", "ring/decode", "store", "store/audit",
		"store/replica/group", "store/shard"}},
	{[]string{"store/restore"}, []string{"ring", "store", "store/backup", "store/backup/bucket",
		"store/replica", "store/shard"}},
	{[]string{"transport/web/origin"}, nil},
	{[]string{"transport/web/worker"}, []string{"actor/host/tail", "actor/js", "actor/js/program",
		"transport/web/handshake"}},
	{[]string{"store/backup"}, []string{"ring", "store/backup/bucket", "store/shard", "transport"}},
	{[]string{"store/backup/bucket"}, nil},
	{[]string{"transport/web/schema"}, []string{"actor", "actor/codec/fieldtag"}},
	{[]string{"transport/gateway"}, []string{"actor", "ring", "transport", "transport/client",
		"transport/subscription", "transport/tcp"}},
	{[]string{"transport/web"}, []string{"actor", "transport", "transport/client",
		"transport/gateway", "transport/saved", "transport/subscription",
		"transport/web/handshake", "transport/web/origin", "transport/web/schema"}},
	{[]string{"transport/web/handshake"}, []string{"actor", "transport/subscription"}},
	{[]string{"actor/host/internal/batch", "actor/host/internal/ledger"},
		[]string{"actor", "actor/host/post", "store/shard"}},
	{[]string{"actor/host/retry"}, []string{"actor", "ring/decode"}},
	{[]string{"actor/host/post"}, []string{"actor", "actor/host/list", "actor/host/retry", "ring",
		"ring/decode", "store/shard"}},
	{[]string{"actor/host/work"}, []string{"actor", "actor/host/alarm", "actor/host/post",
		"actor/host/index", "actor/host/retry", "ring/decode", "store/shard"}},
	{[]string{"actor/host/index"}, []string{"actor"}},
	{[]string{"actor/host/quarantine"}, []string{"ring", "store/shard"}},
	{[]string{"actor/host/list", "actor/host/tail"}, nil},
	{[]string{"actor/host/alarm"}, []string{"actor", "ring", "store/shard"}},
	{[]string{"actor/host/tenure"}, []string{"actor", "actor/host/list", "store/shard"}},
	{[]string{"actor/host/stored"}, []string{"actor", "actor/host/alarm", "actor/host/work",
		"store/shard"}},
	{[]string{"actor/host/internal/ticket"}, []string{"actor", "store/shard"}},
	{[]string{"actor/host"}, []string{"actor/host/internal/ticket", "actor/host/internal/batch",
		"actor/host/internal/ledger", "actor", "actor/host/alarm", "actor/host/index",
		"actor/host/list", "actor/host/post", "actor/host/retry", "actor/host/work",
		"actor/internal/...",
		"actor/host/quarantine", "actor/host/tail", "actor/host/tenure", "ring", "store/shard",
		"transport/subscription"}},
	{[]string{"actor/actortest"}, []string{"actor", "actor/host", "ring", "store/shard",
		"actor/host/index", "transport", "transport/subscription"}},
	{[]string{"actor/docs"}, nil},
	{[]string{"actor/js/engine"}, nil},
	{[]string{"actor/js/jstest"}, []string{"actor", "actor/actortest", "actor/js",
		"actor/js/program"}},
	{[]string{"actor/js/program"}, []string{"actor"}},
	{[]string{"actor/js", "actor/js/..."}, []string{"actor", "actor/codec/...",
		"actor/internal/...", "actor/js/...", "actor/sqlite", "transport/subscription",
		"transport/web/handshake"}},
	{[]string{"actor/stock"}, []string{"actor"}},
	{[]string{"actor/flow", "actor/flow/internal/journal"}, []string{"actor",
		"actor/flow/internal/journal", "actor/host/retry"}},
	{[]string{"actor/sqlite/pagefile"}, []string{"actor"}},
	{[]string{"actor/sqlite"}, []string{"actor", "actor/codec/fieldtag", "actor/sqlite/pagefile",
		"actor/internal/misuse", "actor/sqlite/resources"}},
	{[]string{"actor/sqlite/resources"}, nil},
	{[]string{"actor/examples/..."}, []string{"actor", "actor/sqlite", "actor/stock", "cmd", "node",
		"actor/flow", "transport/client", "transport/web"}},
	{[]string{"node/handover/move"}, []string{"ring"}},
	{[]string{"node/backup"}, []string{"node/backup/moment", "node/ops", "ring", "store/backup",
		"store/backup/bucket", "store/replica", "store/shard", "transport"}},
	{[]string{"node/backup/moment"}, []string{"ring", "store/shard"}},
	{[]string{"node/handover/build"}, []string{"actor"}},
	{[]string{"node/bootstrap/founding"}, []string{"ring"}},
	{[]string{"node/bootstrap"}, []string{"node/bootstrap/founding", "ring", "ring/gossip", "store",
		"transport"}},
	{[]string{"node/access"}, []string{"transport", "transport/tcp"}},
	{[]string{"node/peers"}, []string{"actor", "ring", "ring/gossip", "store/replica", "transport",
		"transport/tcp"}},
	{[]string{"node/frontend"}, []string{"actor", "actor/host", "node/access", "ring",
		"store/replica",
		"store/shard", "transport", "transport/subscription", "transport/tcp"}},
	{[]string{"node/handover"}, []string{"actor/host", "node/handover/build",
		"node/handover/move", "ring", "store/replica", "transport"}},
	{[]string{"node/control"}, []string{"ring", "ring/gossip", "store", "store/replica",
		"store/replica/group", "store/shard", "transport", "transport/hedge"}},
	{[]string{"node/admin/value"}, []string{"actor/codec/msgpack"}},
	{[]string{"node/admin/console"}, nil},
	{[]string{"node/ops"}, []string{"actor", "actor/host", "actor/host/alarm", "actor/host/tail",
		"actor/host/post", "actor/host/retry", "actor/host/work", "node/access",
		"actor/sqlite/pagefile", "node/admin/value", "node/handover/build", "ring", "transport"}},
	{[]string{"node/internal/rewind/plan"}, []string{"actor", "actor/host/alarm",
		"actor/host/work", "store/shard"}},
	{[]string{"node/internal/rewind"}, []string{"actor", "actor/host", "actor/host/stored",
		"actor/host/tail", "actor/host/work", "node/internal/rewind/plan", "ring", "store/backup",
		"store/backup/bucket", "store/shard", "transport"}},
	{[]string{"node/deploy/plan"}, nil},
	{[]string{"node/deploy"}, []string{"actor", "actor/js/program", "node/access",
		"actor/host", "actor/host/stored", "node/deploy/plan", "node/ops", "ring", "store/shard",
		"transport"}},
	{[]string{"node/health"}, []string{"node/ops"}},
	{[]string{"node/admin/internal/jsonbody"}, []string{"actor", "transport/saved"}},
	{[]string{"node/admin/internal/httpport"}, []string{"actor", "actor/host/tail",
		"node/admin/console", "node/admin/internal/jsonbody", "node/ops", "ring", "transport",
		"transport/tcp", "transport/web/origin"}},
	{[]string{"node/admin/internal/editor"}, []string{"node/deploy", "node/deploy/plan",
		"transport"}},
	{[]string{"node/admin/internal/verify"}, []string{"node/control", "node/ops", "node/peers",
		"ring", "store", "store/audit", "store/replica", "store/shard", "transport",
		"transport/client"}},
	{[]string{"node/admin"}, []string{"actor/sqlite/resources", "node/ops", "actor", "node/health",
		"node/access", "node/deploy",
		"actor/host", "actor/host/alarm", "actor/host/post", "actor/host/retry", "actor/host/work",
		"actor/host/stored", "actor/host/tail", "actor/sqlite/pagefile",
		"node/admin/internal/...", "node/admin/value", "node/handover/build",
		"node/peers", "ring", "ring/gossip", "store", "store/replica",
		"store/replica/group", "store/shard",
		"transport", "transport/client", "transport/saved", "transport/tcp", "transport/web/origin",
		"transport/secure", "transport/web/schema"}},
	{[]string{"node"}, append([]string{"actor/sqlite/resources", "node/access", "node/overlay",
		"transport/web/origin", "node/internal/rewind", "node/deploy",
		"node/admin",
		"node/backup", "node/admin/value", "node/bootstrap", "node/bootstrap/founding",
		"node/control", "node/frontend", "node/handover", "node/handover/build",
		"node/handover/move", "node/peers"},
		belowNode...)},
	{[]string{"node/nodetest"}, append([]string{"node", "node/...", "transport/gateway"},
		belowNode...)},
	{[]string{"node/..."}, append([]string{"node", "node/..."}, belowNode...)},
	{[]string{"bench"}, []string{"actor", "actor/flow", "actor/js/program", "node",
		"node/deploy", "node/deploy/plan", "node/ops", "transport/client"}},
	{[]string{"transport/saved"}, nil},
	{[]string{"cmd/internal/exportfile"}, []string{"actor", "node/ops", "transport",
		"transport/saved"}},
	{[]string{"cmd/internal/cli"}, []string{"transport", "transport/saved"}},
	{[]string{"cmd/internal/local"}, []string{"node", "node/ops", "transport/client",
		"transport/freeport"}},
	{[]string{"cmd/internal/hook"}, []string{"actor", "actor/host/tail", "node/deploy",
		"transport/web"}},
	{[]string{"cmd/internal/preview"}, []string{"actor", "cmd/internal/hook", "node", "node/deploy",
		"actor/js/program", "ring/gossip", "store", "transport/client", "transport/inmem",
		"node/deploy/plan", "transport/web"}},
	{[]string{"cmd/workers"}, []string{"actor", "actor/host/tail", "actor/js", "cmd/internal/hook",
		"cmd/wrangler", "actor/js/program", "node/deploy", "transport/client", "transport/web",
		"transport/web/worker"}},
	{[]string{"cmd/wrangler"}, []string{"actor/js/program", "node/deploy", "node/deploy/plan",
		"transport/saved"}},
	{[]string{"bench/pairs"}, nil},
	{[]string{"bench/sql"}, []string{"actor", "actor/sqlite", "cmd"}},
	{[]string{"cmd/ringfence"}, []string{"actor/sqlite", "actor/stock", "cmd", "cmd/workers"}},
	{[]string{"cmd", "cmd/..."}, []string{"actor", "actor/sqlite/pagefile", "actor/stock", "node",
		"node/ops", "cmd/internal/exportfile", "transport/saved", "bench", "transport",
		"transport/client", "transport/freeport", "transport/secure", "transport/web", "cmd",
		"store/restore", "ring",
		"cmd/demo", "cmd/dev", "node/access", "transport/web/origin", "cmd/gen",
		"cmd/internal/hook", "cmd/internal/preview", "node/deploy", "actor/host/tail",
		"node/deploy/plan",
		"cmd/internal/cli", "cmd/internal/local", "node/health", "node/admin", "actor/host/index",
		"ring", "store/backup", "store/backup/bucket"}},
}

var belowNode = []string{"ring", "ring/gossip", "actor", "actor/host", "actor/host/alarm",
	"actor/host/post", "actor/host/retry", "actor/host/work",
	"actor/host/tail", "actor/host/tenure", "actor/actortest", "actor/stock", "store",
	"store/audit", "store/shard", "store/backup", "store/backup/bucket",
	"store/replica", "store/replica/group", "actor/host/index",
	"transport", "transport/tcp", "transport/inmem", "transport/client", "transport/outage",
	"transport/secure", "transport/subscription"}

const jsEngine, bundler = "modernc.org/libquickjs", "github.com/evanw/esbuild"

// neverLinked are heavy modules that an application which only calls objects must not carry.
var neverLinked = map[string][]string{
	"transport/client": {"github.com/cockroachdb/pebble", "go.etcd.io/raft",
		"github.com/hashicorp/memberlist", module + "/store", module + "/node"},
	"transport/web": {"github.com/cockroachdb/pebble", "go.etcd.io/raft",
		"github.com/hashicorp/memberlist", module + "/store", module + "/node", jsEngine, bundler},
	"node": {jsEngine, bundler},
	"actor/actortest": {"github.com/cockroachdb/pebble", "go.etcd.io/raft",
		"github.com/hashicorp/memberlist", module + "/node"},
	"node/ops": {"github.com/cockroachdb/pebble", "go.etcd.io/raft",
		"github.com/hashicorp/memberlist"},
	// Every program has the command line, and only some have SQL or Workers.
	"cmd": {"github.com/ncruces/go-sqlite3", jsEngine, bundler},
	"actor": {"github.com/cockroachdb/pebble", "go.etcd.io/raft",
		"github.com/hashicorp/memberlist", module + "/store", module + "/node",
		module + "/transport", module + "/ring"},
}

// pure are the packages that only decide: same input, same result. The simulation drives them in
// virtual time, and every replica must come to the same decision. So they have no clock, lock,
// goroutine or I/O.
var pure = []string{"ring", "ring/decode", "store/audit", "store/shard", "store/replica/group",
	"actor/host/alarm", "actor/host/list", "actor/host/tenure", "actor/host/quarantine",
	"actor/js/internal/order", "actor/js/internal/ids",
	"actor/host/internal/batch", "actor/host/post", "actor/host/retry", "actor/host/work",
	"actor/host/internal/ticket", "actor/host/stored", "node/admin/value", "node/handover/move",
	"node/handover/build", "node/health", "node/deploy/plan",
	"node/bootstrap/founding", "node/backup/moment", "actor/flow/internal/journal",
	"actor/host/index", "transport/subscription", "node/internal/rewind/plan"}

// impure are the imports that no pure package has.
var impure = []string{"context", "io/fs", "log", "log/slog", "math/rand", "math/rand/v2", "net",
	"os", "runtime", "sync", "sync/atomic", "github.com/cockroachdb/pebble/v2"}

// TestPurePackages: the clock is looked for by name, because package time also has durations.
func TestPurePackages(t *testing.T) {
	clock := regexp.MustCompile(`\btime\.(Now|Since|Until|Sleep|After|AfterFunc|Tick|NewTimer|NewTicker)\b|(?m)^\s*go (func|\w)`)
	for _, dir := range pure {
		files, err := filepath.Glob(filepath.Join(root(t), dir, "*.go"))
		if err != nil || len(files) == 0 {
			t.Fatalf("package %s has no files: %v", dir, err)
		}
		for _, file := range files {
			if strings.HasSuffix(file, "_test.go") {
				continue
			}
			src, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			if m := clock.Find(src); m != nil {
				t.Errorf("%s is pure, but %s has %q", dir, filepath.Base(file), m)
			}
			s := source{imports: map[string]string{}}
			if err := s.add(file); err != nil {
				t.Fatal(err)
			}
			for _, imp := range impure {
				// These only name a type: in the interface Lease, and in LogValue.
				typeOnly := imp == "context" && dir == "store/shard" ||
					imp == "log/slog" && filepath.Base(file) == "log.go"
				if s.imports[imp] != "" && !typeOnly {
					t.Errorf("%s is pure, but %s imports %s", dir, filepath.Base(file), imp)
				}
			}
		}
	}
}

// source is what the files of one directory say, whatever their build tags, test files apart.
type source struct {
	name     string            // in the package clause
	imports  map[string]string // import path → a file that has it
	comments []string          // files with a package comment
}

func TestImportTable(t *testing.T) {
	for dir, src := range readModule(t) {
		row, ok := rowOf(dir)
		if !ok {
			t.Errorf("package %s stands in no row of the import table: add it to mayImport in "+
				"this file or move it",
				dir)
			continue
		}
		for imp, file := range src.imports {
			if inner, ok := strings.CutPrefix(imp, module+"/"); ok && !allowed(row, inner) {
				t.Errorf("%s imports %s, which the import table does not allow for package %s",
					path.Join(dir, file), inner, dir)
			}
		}
	}
}

func TestPackageComments(t *testing.T) {
	for dir, src := range readModule(t) {
		switch {
		case len(src.comments) != 1:
			t.Errorf("package %s has %d package comments %v: want exactly one", dir,
				len(src.comments), src.comments)
		case src.name != "main" && src.comments[0] != "doc.go":
			t.Errorf("package %s has its package comment in %s: move it to doc.go", dir,
				src.comments[0])
		}
	}
}

// forApplications are the packages that users import.
var forApplications = []string{"actor", "actor/actortest", "actor/sqlite", "actor/stock", "cmd",
	"transport/client", "transport/web", "node", "node/nodetest", "bench", "actor/flow",
	"cmd/workers"}

// TestOtherPackagesSaySo: code that several top-level folders share cannot be internal.
func TestOtherPackagesSaySo(t *testing.T) {
	for dir, src := range readModule(t) {
		if src.name == "main" || strings.Contains(dir, "internal") ||
			slices.Contains(forApplications, dir) {
			continue
		}
		doc, _ := os.ReadFile(filepath.Join(root(t), dir, "doc.go"))
		if !strings.Contains(string(doc), "Not for applications") {
			t.Errorf(`%s/doc.go does not say "Not for applications"`, dir)
		}
	}
}

func TestApplicationsLinkNoDatabase(t *testing.T) {
	t.Parallel()
	for pkg, heavy := range neverLinked {
		if _, err := os.Stat(filepath.Join(root(t), pkg)); err != nil {
			t.Fatalf("package %s: %v", pkg, err)
		}
		cmd := exec.Command("go", "list", "-deps", "./"+pkg)
		cmd.Dir = root(t)
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("go list -deps ./%s: %v", pkg, err)
		}
		deps := strings.Fields(string(out))
		if !slices.Contains(deps, module+"/"+pkg) {
			t.Fatalf("go list -deps ./%s does not list the package itself", pkg)
		}
		for _, dep := range deps {
			for _, h := range heavy {
				if strings.HasPrefix(dep, h) && dep != module+"/"+pkg {
					t.Errorf("package %s links %s", pkg, dep)
				}
			}
		}
	}
}

func rowOf(pkg string) (imports []string, ok bool) {
	for _, row := range mayImport {
		for _, p := range row.packages {
			if matches(p, pkg) {
				return row.imports, true
			}
		}
	}
	return nil, false
}

func allowed(row []string, imp string) bool {
	return slices.ContainsFunc(row, func(p string) bool { return matches(p, imp) })
}

func matches(pattern, pkg string) bool {
	if below, ok := strings.CutSuffix(pattern, "..."); ok {
		return strings.HasPrefix(pkg, below)
	}
	return pattern == pkg
}

func root(t *testing.T) string {
	t.Helper()
	dir, err := filepath.Abs("../../..")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(filepath.Join(dir, "go.mod")); err != nil {
		t.Fatalf("the module's root should be three directories above this package: %v", err)
	}
	return dir
}

// readModule parses every package of the module by its directory, slash-separated and relative to
// the root. Directories that go ignores and nested modules are left out.
func readModule(t *testing.T) map[string]*source {
	t.Helper()
	top := root(t)
	packages := map[string]*source{}
	err := filepath.WalkDir(top, func(p string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() {
			return skipDir(top, p, d.Name())
		}
		if !strings.HasSuffix(d.Name(), ".go") || strings.HasSuffix(d.Name(), "_test.go") {
			return nil
		}
		rel, err := filepath.Rel(top, filepath.Dir(p))
		if err != nil {
			return err
		}
		dir := filepath.ToSlash(rel)
		if packages[dir] == nil {
			packages[dir] = &source{imports: map[string]string{}}
		}
		return packages[dir].add(p)
	})
	if err != nil {
		t.Fatal(err)
	}
	if len(packages) < 10 {
		t.Fatalf("found only %d packages below %s", len(packages), top)
	}
	return packages
}

func skipDir(top, p, name string) error {
	if p == top {
		return nil
	}
	if name == "testdata" || strings.HasPrefix(name, ".") || strings.HasPrefix(name, "_") {
		return filepath.SkipDir
	}
	if _, err := os.Stat(filepath.Join(p, "go.mod")); err == nil {
		return filepath.SkipDir
	}
	return nil
}

func (s *source) add(file string) error {
	f, err := parser.ParseFile(token.NewFileSet(), file, nil,
		parser.ImportsOnly|parser.ParseComments)
	if err != nil {
		return err
	}
	s.name = f.Name.Name
	if isPackageComment(f.Doc) {
		s.comments = append(s.comments, filepath.Base(file))
	}
	for _, spec := range f.Imports {
		imp, err := strconv.Unquote(spec.Path.Value)
		if err != nil {
			return err
		}
		s.imports[imp] = filepath.Base(file)
	}
	return nil
}

// isPackageComment tells prose from directives such as //go:build, which the parser may attach to
// the package clause too.
func isPackageComment(doc *ast.CommentGroup) bool {
	return doc != nil && strings.TrimSpace(doc.Text()) != ""
}

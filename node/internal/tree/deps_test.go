package tree

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const module = "github.com/ringfence/ringfence"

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
	"cmd": {"github.com/ncruces/go-sqlite3", jsEngine, bundler, module + "/actor/workers/stores"},
	"actor": {"github.com/cockroachdb/pebble", "go.etcd.io/raft",
		"github.com/hashicorp/memberlist", module + "/store", module + "/node",
		module + "/transport", module + "/ring"},
}

// pure are the packages that only decide: same input, same result. The simulation drives them in
// virtual time, and every replica must come to the same decision. So they have no clock, lock,
// goroutine or I/O.
var pure = []string{
	"actor/host/alarm",
	"actor/host/index",
	"actor/host/internal/admission",
	"actor/host/internal/batch",
	"actor/host/internal/blame",
	"actor/host/internal/claim",
	"actor/host/internal/contents",
	"actor/host/internal/load",
	"actor/host/internal/scan",
	"actor/host/internal/ticket",
	"actor/host/limit",
	"actor/host/list",
	"actor/host/parts",
	"actor/host/post",
	"actor/host/quarantine",
	"actor/host/retry",
	"actor/host/stored",
	"actor/host/tenure",
	"actor/host/work",
	"actor/internal/cause",
	"actor/internal/cpu/queue",
	"actor/internal/run/journal",
	"actor/internal/sqlscan",
	"actor/sqlite/internal/rewrite",
	"actor/workers/binding",
	"actor/workers/compat",
	"actor/workers/egress",
	"actor/workers/email/idn",
	"actor/workers/js/internal/cache/rules",
	"actor/workers/js/internal/datetext",
	"actor/workers/js/internal/ids",
	"actor/workers/js/internal/loader",
	"actor/workers/js/internal/mergesort",
	"actor/workers/js/internal/order",
	"actor/workers/js/internal/pending",
	"actor/workers/js/internal/place",
	"actor/workers/js/internal/session",
	"actor/workers/serve/internal/coding",
	"actor/workers/workflow/internal/scheduler",
	"cmd/internal/workers/mail/bounce",
	"cmd/internal/workers/mail/transfer",
	"node/admin/value",
	"node/admin/value/plain",
	"node/deploy/internal/fit",
	"node/deploy/plan",
	"node/health",
	"node/internal/backup/moment",
	"node/internal/bootstrap/founding",
	"node/internal/handover/build",
	"node/internal/handover/move",
	"node/internal/heal/verdict",
	"node/internal/progress",
	"node/internal/rewind/plan",
	"ring",
	"ring/util/decode",
	"ring/util/turns",
	"store/audit",
	"store/backup/internal/current",
	"store/replica/group",
	"store/replica/internal/catchup",
	"store/replica/internal/outage",
	"store/replica/internal/pace",
	"store/replica/pulse",
	"store/shard",
	"transport/subscription",
}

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
	"cmd/workers", "cmd/otel"}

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
			for _, h := range append(heavy, "go.opentelemetry.io", "google.golang.org/grpc") {
				if strings.HasPrefix(dep, h) && dep != module+"/"+pkg {
					t.Errorf("package %s links %s", pkg, dep)
				}
			}
		}
	}
}

func TestTransportLinksNoEngine(t *testing.T) {
	t.Parallel()
	list := exec.Command("go", "list", "-deps", "./transport/...")
	list.Dir = root(t)
	out, err := list.Output()
	if err != nil {
		t.Fatal(err)
	}

	deps := strings.Fields(string(out))
	if !slices.Contains(deps, module+"/transport/web") {
		t.Fatalf("go list -deps does not list the transport: %v", deps)
	}
	for _, dep := range deps {
		if strings.HasPrefix(dep, jsEngine) || strings.HasPrefix(dep, module+"/actor/workers") {
			t.Errorf("the transport links %s", dep)
		}
	}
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

//go:build slow

package workerstest

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/movecmd/oldhome"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	"github.com/ringfence/ringfence/ring/util/freeport"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// startOldHome runs a project in Cloudflare's place.
type startOldHome func(t *testing.T, dir string) (url string)

func startOnDev(t *testing.T, dir string) string { return startDev(t, dir).url }

// needWorkerd puts a test into the step that has Wrangler.
func needWorkerd(t *testing.T) {
	slowtest.Step(t, "wrangler")
	if *wranglerDir == "" {
		t.Skip("it needs Wrangler: .ci/run wrangler")
	}
}

func startOnWorkerd(t *testing.T, dir string) string {
	port, err := freeport.Run(2)
	check(t, err)
	w := &wranglerCLI{t: t, major: "4", project: dir, api: "http://127.0.0.1:1",
		env: []string{"CLOUDFLARE_CF_FETCH_ENABLED=false"}}
	c := w.prepare("dev", "--local", "--ip", "127.0.0.1", "--port", fmt.Sprint(port),
		"--inspector-port", fmt.Sprint(port+1), "--log-level", "warn")
	c.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	p := &process{Process: cmdtest.Start(t, c, nil), t: t}
	t.Cleanup(func() {
		_ = syscall.Kill(-c.Process.Pid, syscall.SIGKILL) // it may have ended
		if t.Failed() {
			out := p.output()
			t.Log(out[max(len(out)-4000, 0):])
		}
	})

	home := fmt.Sprint("http://127.0.0.1:", port)
	cmdtest.Eventually(t, "Wrangler serves", func() bool {
		r, err := http.Post(home+"/dump", "", nil)
		return err == nil && r.Body.Close() == nil && r.StatusCode == http.StatusForbidden
	})
	return home
}

// move is testdata/moved in its old home, and a cluster.
type move struct {
	*cluster
	old, new home
	url      string // of the old home, through a proxy
	api      *objectsAPI

	received  atomic.Int64 // bytes from the old home
	intercept atomic.Pointer[func(http.ResponseWriter, *http.Request) bool]
}

// home is a place where testdata/moved runs.
type home struct {
	t   *testing.T
	url string
}

func startMove(t *testing.T, startOld startOldHome, nodes int,
	changes ...func(*local.Options)) *move {
	dir := t.TempDir()
	check(t, os.CopyFS(dir, os.DirFS("testdata/moved")))
	save(t, dir, files{"dump.js": oldhome.Script, ".dev.vars": "DUMP_TOKEN=sesame"})
	m := &move{old: home{t, startOld(t, dir)}, api: &objectsAPI{ids: map[string][]string{}}}
	m.cluster = startCluster(t, dir, nodes, false, "slow", changes...)
	m.new = home{t, "http://" + m.All[0].Web}

	target, err := url.Parse(m.old.url)
	check(t, err)
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.Transport = &http.Transport{MaxIdleConnsPerHost: 64, DisableCompression: true}
	proxy.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, _ error) {
		w.WriteHeader(http.StatusBadGateway)
	}
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if f := m.intercept.Load(); f == nil || !(*f)(w, r) {
			r.Header.Del("Accept-Encoding")
			proxy.ServeHTTP(countingWriter{w, &m.received}, r)
		}
	}))
	t.Cleanup(front.Close)
	api := httptest.NewServer(m.api)
	t.Cleanup(api.Close)

	m.url = front.URL
	m.env = []string{"DUMP_TOKEN=sesame", "no_proxy=*", "CLOUDFLARE_API_TOKEN=made-up",
		"CLOUDFLARE_ACCOUNT_ID=", "CLOUDFLARE_API_BASE_URL=" + api.URL + "/client/v4"}
	return m
}

type countingWriter struct {
	http.ResponseWriter
	bytes *atomic.Int64
}

func (w countingWriter) Write(b []byte) (int, error) {
	w.bytes.Add(int64(len(b)))
	return w.ResponseWriter.Write(b)
}

func (m *move) download(code int, flags ...string) ran {
	m.t.Helper()
	offline := *m.cluster
	offline.flags = flags
	return offline.run(code, "", "move", "download", m.url, "data")
}

func (m *move) upload(code int, flags ...string) ran {
	m.t.Helper()
	return m.run(code, "", append([]string{"move", "upload", "data"}, flags...)...)
}

func (m *move) check(code int, args ...string) ran {
	m.t.Helper()
	return m.run(code, "", append([]string{"move", "check", m.url}, args...)...)
}

var boundClasses = map[string]string{"BOX": "Box", "TIN": "Counter"}

// create calls an object of the old home, and adds it to Cloudflare's list. It returns its ID.
func (m *move) create(binding, name string, call ...string) string {
	m.t.Helper()
	m.old.do(append([]string{"name", binding, name}, call...)...)
	id := m.old.do("idOf", binding, name)
	m.api.add(boundClasses[binding], id)
	return id
}

// createUnnamed makes an object whose name the old home has forgotten, as if it was last used
// before the route was deployed.
func (m *move) createUnnamed(name, value string) string {
	m.t.Helper()
	id := m.old.do("idOf", "BOX", name)
	m.old.do("id", "BOX", id, "put", "v", value)
	m.api.add("Box", id)
	return id
}

// same fails unless both homes give one answer.
func (m *move) same(job ...string) {
	m.t.Helper()
	expectSameLines(m.t, fmt.Sprint(job), m.new.do(job...), m.old.do(job...))
}

func expectSameLines(t *testing.T, what, got, want string) {
	t.Helper()
	if got == want {
		return
	}
	at := 0
	for at < min(len(got), len(want)) && got[at] == want[at] {
		at++
	}
	at = max(at-150, 0)
	t.Errorf("%s:\n got …%.400s\nwant …%.400s", what, got[at:], want[at:])
}

func (h home) try(job ...string) (status int, body string) {
	h.t.Helper()
	text, err := json.Marshal(job)
	check(h.t, err)
	r, err := http.Post(h.url+"/?job="+url.QueryEscape(string(text)), "", nil)
	check(h.t, err)
	defer r.Body.Close()
	b, err := io.ReadAll(r.Body)
	check(h.t, err)
	return r.StatusCode, string(b)
}

func (h home) do(job ...string) string {
	h.t.Helper()
	status, body := h.try(job...)
	if status != http.StatusOK {
		h.t.Fatalf("%.100q: %d %.2000s", job, status, body)
	}
	return body
}

func (h home) answers(want string, job ...string) {
	h.t.Helper()
	if got := h.do(job...); got != want {
		h.t.Errorf("%q: got %q, want %q", job, got, want)
	}
}

// objectsAPI is the part of Cloudflare's API that lists objects, after its pages "List Namespaces"
// and "List Objects". Its pages are shorter than those that are asked for.
type objectsAPI struct {
	mu  sync.Mutex
	ids map[string][]string // by class
}

func (a *objectsAPI) add(class string, ids ...string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.ids[class] = append(a.ids[class], ids...)
}

func (a *objectsAPI) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	a.mu.Lock()
	defer a.mu.Unlock()
	type object = map[string]any
	result, info := []object{}, object{}
	const namespaces = "/client/v4/accounts/023e/workers/durable_objects/namespaces"
	class, isList := strings.CutSuffix(strings.TrimPrefix(r.URL.Path, namespaces+"/"), "/objects")
	limit, _ := strconv.Atoi(r.FormValue("limit"))

	switch {
	case r.Header.Get("Authorization") != "Bearer made-up":
		w.WriteHeader(http.StatusForbidden)
		fmt.Fprint(w, `{"success":false,"errors":[{"code":10000,"message":"Authentication error"}]}`)
		return
	case r.URL.Path == "/client/v4/accounts":
		result = append(result, object{"id": "023e"})
	case r.URL.Path == namespaces:
		all := []object{{"id": "other", "script": "other", "class": "Box"},
			{"id": "preview", "script": "depot", "class": "Box", "preview": object{"id": "7"}},
			{"id": "Box", "script": "depot", "class": "Box"},
			{"id": "Counter", "script": "depot", "class": "Counter"}}
		page, _ := strconv.Atoi(r.FormValue("page"))
		result = all[min(page-1, len(all)):min(page, len(all))]
		info = object{"page": page, "per_page": 1, "count": len(result), "total_count": len(all)}
	case isList && limit >= 10 && limit <= 10_000:
		ids := slices.Compact(slices.Sorted(slices.Values(a.ids[class])))
		from, _ := strconv.Atoi(r.FormValue("cursor"))
		to := min(from+max(len(ids)/3, 2), len(ids))
		for _, id := range ids[from:to] {
			result = append(result, object{"id": id, "hasStoredData": true})
		}
		info = object{"count": len(result), "cursor": ""}
		if to < len(ids) {
			info["cursor"] = strconv.Itoa(to)
		}
	default:
		http.NotFound(w, r)
		return
	}
	_ = json.NewEncoder(w).Encode(object{"success": true, "errors": []any{}, "result": result,
		"result_info": info})
}

func (m *move) read(path string) string {
	m.t.Helper()
	b, err := os.ReadFile(filepath.Join(m.project, path))
	check(m.t, err)
	return string(b)
}

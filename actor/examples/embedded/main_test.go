//go:build slow && unix

package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/ringfence/ringfence/ring/util/freeport"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// readPart returns a marked part of the page.
func readPart(name string) string {
	page := string(must(os.ReadFile("../../README.md")))
	_, part, _ := strings.Cut(page, "<!-- test: "+name+" -->\n")
	part, _, _ = strings.Cut(part, "<!-- end -->")
	return part
}

func readBlocks(name string) (blocks []string) {
	for _, m := range regexp.MustCompile("(?s)```go\n(.*?)```").
		FindAllStringSubmatch(readPart(name), -1) {
		blocks = append(blocks, m[1])
	}
	return blocks
}

func TestPageQuotesTheProgram(t *testing.T) {
	program, blocks := string(must(os.ReadFile("main.go"))), readBlocks("excerpts")
	if len(blocks) == 0 {
		t.Error("the page has no excerpts")
	}
	for _, block := range blocks {
		if !strings.Contains(program, block) {
			t.Errorf("main.go lacks:\n%s", block)
		}
	}
}

// buildReleases returns the program, and the one with the page's migration.
func buildReleases(t *testing.T) (first, second string) {
	dir, source := t.TempDir(), must(filepath.Abs("board.go"))
	next := regexp.MustCompile(`(?s)var steps = .*?\n}\n`).
		ReplaceAllLiteral(must(os.ReadFile(source)), []byte(readBlocks("release")[0]))
	overlay := fmt.Sprintf(`{"Replace": {%q: %q}}`, source, dir+"/board.go")
	if err := cmp.Or(os.WriteFile(dir+"/board.go", next, 0o600),
		os.WriteFile(dir+"/overlay.json", []byte(overlay), 0o600)); err != nil {
		t.Fatal(err)
	}

	first, second = dir+"/first", dir+"/second"
	for _, args := range [][]string{{"-o", first}, {"-o", second, "-overlay", dir + "/overlay.json"}} {
		build := exec.Command("go", slices.Concat([]string{"build", "-ldflags=-s -w"}, args)...)
		if out, err := build.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	return first, second
}

// server is one of the page's three.
type server struct {
	args      []string
	web, http string
	process   *exec.Cmd
	mu        sync.RWMutex // a request holds it, so the balancer can wait for those under way
	isUp      bool
}

func readServers(t *testing.T) (servers []*server) {
	base, ports := must(freeport.Run(12)), []string(nil)
	for i, port := range strings.Fields("7420 7421 7422 8081 7430 7431 7432 8082 7440 7441 7442 8083") {
		ports = append(ports, ":"+port, ":"+strconv.Itoa(base+i))
	}

	for line := range strings.Lines(strings.NewReplacer(ports...).Replace(readPart("start"))) {
		if args := strings.Fields(line); args[0] == "./desk" {
			find := func(flag string) string { return args[slices.Index(args, flag)+1] }
			servers = append(servers, &server{web: find("-web"), http: find("-http"),
				args: append(args[1:], "-timing=slow", "-db=file:"+t.TempDir()+"/agents.db")})
		}
	}
	return servers
}

func (s *server) start(t *testing.T, program, dir string) {
	process := exec.Command(program, s.args...)
	process.Dir, process.Stderr = dir, t.Output()
	if err := process.Start(); err != nil {
		t.Fatal(err)
	}
	s.process = process
	t.Cleanup(func() {
		_ = process.Process.Kill() // it may have ended
		_ = process.Wait()
	})
}

// visitor keeps no connection, as a load balancer would not reuse one of a server that has stopped.
var visitor = &http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: time.Minute}

func send(method, url string) (string, error) {
	r, err := visitor.Do(must(http.NewRequest(method, "http://"+url, nil)))
	if err != nil {
		return "", err
	}
	defer r.Body.Close()

	body, err := io.ReadAll(r.Body)
	if err == nil && r.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s", r.Status, body)
	}
	return strings.TrimSpace(string(body)), err
}

func await(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for end := time.Now().Add(2 * time.Minute); !holds(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("waited in vain for %s", what)
		}
	}
}

func answers(url string) bool {
	_, err := send("GET", url)
	return err == nil
}

// followReadiness is the load balancer's check. It lets requests pass that have been sent already.
func (s *server) followReadiness(t *testing.T, want bool) {
	await(t, "/ready", func() bool { return answers(s.web+"/ready") == want })
	s.mu.Lock()
	defer s.mu.Unlock()
	s.isUp = want
}

// post adds a ticket, unless the balancer has taken the server out.
func (s *server) post(team int) (sent bool, err error) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.isUp {
		_, err = send("POST", fmt.Sprintf("%s/boards/%d?title=Printer", s.web, team))
	}
	return s.isUp, err
}

func TestNoRequestFailsInAnUpdateAndItsRollback(t *testing.T) {
	first, second := buildReleases(t)
	dir, servers := t.TempDir(), readServers(t)
	for _, s := range servers {
		s.start(t, first, dir)
	}
	for _, s := range servers {
		await(t, "/readyz", func() bool { return answers(s.http + "/readyz") })
		s.followReadiness(t, true)
	}

	var tickets [12]atomic.Int64
	var load sync.WaitGroup
	loading, stop := context.WithCancel(t.Context())
	defer load.Wait()
	defer stop()
	for team := range tickets {
		load.Go(func() {
			for i := 0; loading.Err() == nil; i++ {
				if sent, err := servers[i%3].post(team); err != nil {
					t.Errorf("a request has failed: %v", err)
					stop()
				} else if sent {
					tickets[team].Add(1)
					time.Sleep(20 * time.Millisecond) // the pace of the load
				}
			}
		})
	}
	awaitAllBoards := func() {
		for team := range tickets {
			before := tickets[team].Load()
			await(t, "a ticket", func() bool { return tickets[team].Load() > before+1 || t.Failed() })
		}
	}

	for _, program := range []string{second, first} {
		awaitAllBoards()
		for _, s := range servers {
			if err := s.process.Process.Signal(syscall.SIGTERM); err != nil {
				t.Fatal(err)
			}
			s.followReadiness(t, false)
			if err := s.process.Wait(); err != nil {
				t.Fatal(err)
			}
			s.start(t, program, dir)
			s.followReadiness(t, true)
			await(t, "/readyz", func() bool { return answers(s.http + "/readyz") })
		}
	}

	awaitAllBoards()
	socket, _, err := websocket.Dial(t.Context(), "ws://"+servers[0].web+"/boards/0/live", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer socket.CloseNow()
	if _, got, err := socket.Read(loading); string(got) != "Printer" {
		t.Errorf("the socket got %q, %v", got, err)
	}

	stop()
	load.Wait()
	total := int64(0)
	for team := range tickets {
		want := tickets[team].Load()
		got, err := send("GET", fmt.Sprintf("%s/boards/%d", servers[0].web, team))
		if got != fmt.Sprint(want) {
			t.Errorf("board %d has %s tickets, want %d: %v", team, got, want, err)
		}
		total += want
	}
	t.Logf("%d requests", total)
}

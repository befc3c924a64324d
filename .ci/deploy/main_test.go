package deploy

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

const (
	root  = "../.."
	files = root + "/cmd/ringfence/deploy/"
	page  = "../../docs/containers.md" // from files

	tokenFile = "/etc/ringfence/token"
)

// stopTime is how long a node may take at most after --drain-timeout, as the manual says.
const stopTime = 8 * time.Second

// program is the binary that the Dockerfile builds.
var program string

func TestMain(m *testing.M) { os.Exit(run(m)) }

func run(m *testing.M) int {
	dir, err := os.MkdirTemp("", "ringfence-deploy-")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(dir)
	program = filepath.Join(dir, "ringfence")
	if err := buildAsDockerfile(dir); err != nil {
		fmt.Println(err)
		return 1
	}
	return m.Run()
}

func read(t *testing.T, name string) string {
	t.Helper()
	b, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// checkArgs has the program read a command line without carrying it out.
func checkArgs(t *testing.T, args []string) {
	t.Helper()
	if out, err := exec.Command(program, append(args[:len(args):len(args)],
		"--help")...).CombinedOutput(); err != nil {
		t.Errorf("%q: %v\n%s", args, err, out)
	}
}

// checkGrace compares the time that a file gives a node to stop with what a node may take.
func checkGrace(t *testing.T, where string, grace time.Duration) {
	t.Helper()
	out, err := exec.Command(program, "node", "--help").Output()
	if err != nil {
		t.Fatal(err)
	}
	m := regexp.MustCompile(`--drain-timeout duration[^(]*\(default\s+(\w+)\)`).FindSubmatch(out)
	if m == nil {
		t.Fatalf("--drain-timeout is not in the help of node:\n%s", out)
	}
	drain, err := time.ParseDuration(string(m[1]))
	if err != nil {
		t.Fatal(err)
	}
	if grace <= drain+stopTime {
		t.Errorf("%s: a node is killed after %v, but may take %v to stop", where, grace,
			drain+stopTime)
	}
}

// TestPage: the commands for Docker have flags that exist, and leave a node enough time.
func TestPage(t *testing.T) {
	text := strings.ReplaceAll(read(t, files+page), "\\\n", "")
	nodes := regexp.MustCompile(
		`(?m)^    docker run .*--stop-timeout=(\d+) .* (node --data.*)$`).FindAllStringSubmatch(text, -1)
	if len(nodes) == 0 {
		t.Fatal("containers.md starts no node with Docker")
	}
	for _, m := range nodes {
		grace, err := time.ParseDuration(m[1] + "s")
		if err != nil {
			t.Fatal(err)
		}
		checkGrace(t, "containers.md", grace)
		checkArgs(t, strings.Fields(m[2]))
	}
}

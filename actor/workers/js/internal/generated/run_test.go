package generated

import (
	"bytes"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	engines "github.com/ringfence/ringfence/actor/workers/program"
)

//go:embed testdata/base.js
var base string

func nameProgram(i int) string { return fmt.Sprint(placeholder, i) }

// join returns one module with all the programs.
func join(programs []string) string {
	var module strings.Builder
	module.WriteString(base)
	for i, text := range programs {
		module.WriteString(strings.ReplaceAll(text, placeholder, nameProgram(i)))
	}
	return module.String()
}

func listClasses(programs []string) []string {
	classes := []string{"Caller", "Peer"}
	for i := range programs {
		classes = append(classes, nameProgram(i))
	}
	return classes
}

// writeProject returns a new folder with the programs as main.js, and a file of configuration.
func writeProject(t *testing.T, programs []string, name, config string) string {
	dir := t.TempDir()
	// workerd would take each export for an entrypoint.
	module := strings.ReplaceAll(join(programs), "export const ", "const ")
	err := errors.Join(os.WriteFile(filepath.Join(dir, "main.js"), []byte(module), 0o644),
		os.WriteFile(filepath.Join(dir, name), []byte(config), 0o644))
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

// runHere returns the programs' answers on our runtime, in virtual time.
func runHere(t *testing.T, engine engines.Engine, programs []string) []string {
	answers := make([]string, len(programs))
	synctest.Test(t, func(t *testing.T) {
		p := jstest.NewProgram(join(programs))
		p.Engine = engine
		w := jstest.NewWith(t, js.Config{}, p)
		var all sync.WaitGroup
		for i := range programs {
			name := nameProgram(i)
			all.Go(func() {
				if err := w.Ref("Caller/"+name).Call(t.Context(), "run", name, &answers[i]); err != nil {
					answers[i] = err.Error()
				}
			})
		}
		all.Wait()
	})
	return answers
}

const workerdConfig = `using Workerd = import "/workerd/workerd.capnp";
const config :Workerd.Config = (services = [
  (name = "disk", disk = (path = ".", writable = true)),
  (name = "main", worker = (
    modules = [(name = "main.js", esModule = embed "main.js")],
    compatibilityDate = "2026-06-01",
    durableObjectStorage = (localDisk = "disk"),
    durableObjectNamespaces = [%s],
    bindings = [%s])),
]);`

var answerLine = regexp.MustCompile(`(?m)^answer ` + placeholder + `(\d+) (.*)$`)

// runInWorkerd returns the programs' answers in workerd. They run side by side, in real time.
func runInWorkerd(t *testing.T, programs []string) []string {
	var namespaces, bindings strings.Builder
	for _, class := range listClasses(programs) {
		fmt.Fprintf(&namespaces,
			"(className = %[1]q, uniqueKey = %[1]q, enableSql = true, preventEviction = true),", class)
		fmt.Fprintf(&bindings, "(name = %[1]q, durableObjectNamespace = %[1]q),", class)
	}

	dir := writeProject(t, programs, "workerd.capnp",
		fmt.Sprintf(workerdConfig, &namespaces, &bindings))
	defer os.RemoveAll(dir) // thousands of databases would pile up

	var log bytes.Buffer
	cmd := exec.CommandContext(t.Context(), filepath.Join(*npm, "node_modules/.bin/workerd"), "test",
		"workerd.capnp", "main")
	cmd.Dir, cmd.Stderr = dir, &log
	out, err := cmd.Output()
	lines := answerLine.FindAllStringSubmatch(string(out), -1)
	if len(lines) != len(programs) {
		t.Fatalf("workerd has answered %d of %d programs: %v\n%s", len(lines), len(programs), err,
			log.Bytes()[max(0, log.Len()-4000):])
	}

	answers := make([]string, len(programs))
	for _, line := range lines {
		i, _ := strconv.Atoi(line[1])
		answers[i] = line[2]
	}
	return answers
}

package generated

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"os/exec"
	"sync"
	"testing"
	"time"

	engines "github.com/ringfence/ringfence/actor/workers/program"
)

// runInNode returns the programs' answers under the `dev` of -generated.binary, which takes its
// default ports.
func runInNode(t *testing.T, engine engines.Engine, programs []string) []string {
	classes := listClasses(programs)
	var bindings []map[string]string
	for _, class := range classes {
		bindings = append(bindings, map[string]string{"name": class, "class_name": class})
	}
	config, _ := json.Marshal(map[string]any{ // it has only texts
		"name": "generated", "main": "main.js", "compatibility_date": "2026-06-01",
		"durable_objects": map[string]any{"bindings": bindings},
		"migrations":      []any{map[string]any{"tag": "v1", "new_sqlite_classes": classes}},
	})
	dir := writeProject(t, programs, "wrangler.json", string(config))
	defer os.RemoveAll(dir)

	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	cmd := exec.CommandContext(ctx, *binary, "dev", "--engine", string(engine))
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "HOME="+dir)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer cmd.Wait() // it reports the kill
	defer cancel()
	for poll := time.Tick(100 * time.Millisecond); visit(ctx, "") != "ready"; <-poll {
		if ctx.Err() != nil {
			t.Fatal("dev does not serve the programs")
		}
	}

	answers := make([]string, len(programs))
	var all sync.WaitGroup
	for i := range programs {
		all.Go(func() { answers[i] = visit(ctx, nameProgram(i)) })
	}
	all.Wait()
	return answers
}

// visit returns the body of a response, or the error.
func visit(ctx context.Context, path string) string {
	req, _ := http.NewRequestWithContext(ctx, "GET", "http://127.0.0.1:7423/"+path, nil) // it is valid
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err.Error()
	}
	defer resp.Body.Close()

	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return err.Error()
	}
	return string(body)
}

//go:build slow

package workerstest

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestPreviewEndsWithItsNode(t *testing.T) {
	t.Parallel()
	dir, data := shop(t), t.TempDir()
	save(t, dir, files{".dev.vars": "KEY=s3cr3t-value\n"})
	d := startDev(t, dir, "--data", data)
	api := d.find(`Console: (\S+)/ui/\n`) + "/v1/admin/"
	post := func(operation string, request map[string]any, want string) []byte {
		t.Helper()
		body, err := json.Marshal(request)
		check(t, err)
		r, err := http.Post(api+operation, "application/json", bytes.NewReader(body))
		check(t, err)
		defer r.Body.Close()
		body, err = io.ReadAll(r.Body)
		if err != nil || r.StatusCode != http.StatusOK || !bytes.Contains(body, []byte(want)) {
			t.Fatalf("%s %v: got %s, %v; want %s", operation, request, body, err, want)
		}
		return body
	}
	var list struct {
		Workers []struct{ Versions []struct{ ID string } }
	}
	check(t, json.Unmarshal(post("worker-list", map[string]any{}, "shop"), &list))
	d.answers("/add", "1")

	post("worker-preview", map[string]any{"do": "start", "worker": "shop",
		"version": list.Workers[0].Versions[0].ID,
		"changes": files{"src/text.ts": `export const text = "b"`}}, `["shop_Counter"]`)
	for path, want := range map[string]string{"/": "b,one,[secret KEY]", "/add": "2",
		"/page.txt": "page"} {
		post("worker-preview", map[string]any{"do": "fetch", "path": path}, `"body":"`+want+`"`)
	}
	post("worker-preview", map[string]any{"do": "call", "class": "shop_Counter", "key": "a",
		"method": "add", "argument": 40}, `"result":42`)
	post("worker-preview", map[string]any{"do": "events"}, "the sum is 42")
	d.answers("/", "a,one,s3cr3t-value")
	d.answers("/add", "2")

	copies := filepath.Join(data, "node1", "ringfence-preview")
	_, err := os.Stat(copies)
	check(t, err)
	d.stop()
	if _, err := os.Stat(copies); !os.IsNotExist(err) {
		t.Errorf("the copies are left: %v", err)
	}
	if strings.Contains(d.output(), "the sum is 42") {
		t.Error("the node has logged a line of the preview")
	}
}

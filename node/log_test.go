package node

import (
	"bytes"
	"encoding/json"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
)

// TestLogLines checks that each line of a node's log names its component, and shows the node's ID
// as commands do.
func TestLogLines(t *testing.T) {
	t.Parallel()
	file, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	cfg := quietConfig(t, t.TempDir())
	cfg.Logger = slog.New(slog.NewJSONHandler(file, &slog.HandlerOptions{Level: slog.LevelDebug}))
	n := launch(t, cfg)
	waitServing(t, n)
	n.stop(t)
	log, err := os.ReadFile(file.Name())
	if err != nil || !bytes.Contains(log, []byte(`"node":"`+n.ID().String())) {
		t.Fatalf("the log does not name the node: %v\n%s", err, log)
	}
	for line := range bytes.Lines(log) {
		var l struct{ Component, Node string }
		if err := json.Unmarshal(line, &l); err != nil || l.Component == "" {
			t.Errorf("%s: %v", line, err)
		}
	}
}

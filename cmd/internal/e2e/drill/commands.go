//go:build linux

package drill

import (
	"bytes"
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"time"

	"github.com/ringfence/ringfence/node/ops"
)

//go:embed testdata/worker.js
var workerSource []byte

const workerConfig = `{"name": "drill", "main": "worker.js", "compatibility_date": "2026-06-01",
	"vars": {"BROKEN": %q, "UPSTREAM": "http://%s/"},
	"durable_objects": {"bindings": [{"name": "BOX", "class_name": "Box"}]},
	"migrations": [{"tag": "v1", "new_sqlite_classes": ["Box"]}],
	"workflows": [{"name": "errand", "binding": "ERRAND", "class_name": "Errand"}]}`

// run runs a command of the binary under test. The error has its standard error.
func (w *world) run(args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(w.t.Context(), 3*time.Minute)
	defer cancel()

	var stderr bytes.Buffer
	c := exec.CommandContext(ctx, w.cfg.Binary, args...)
	c.Dir = w.dir
	c.Stderr = &stderr
	out, err := c.Output()
	if err != nil {
		err = fmt.Errorf("%s: %w: %s", args[0], err, bytes.TrimSpace(stderr.Bytes()))
	}
	return string(out), err
}

func (w *world) mustRun(args ...string) string {
	out, err := w.run(args...)
	w.must(err)
	return out
}

// ask runs a command against the cluster.
func (w *world) ask(args ...string) (string, error) {
	return w.run(append(args, "--server", w.servers())...)
}

// noReport is the cause under which the drill lists an error of doctor itself.
const noReport = "no report"

// doctor returns the report without its notes.
func (w *world) doctor() (h ops.Health) {
	out, err := w.ask("doctor", "--json")
	if out == "" && err != nil {
		return ops.Health{Findings: []ops.Finding{{Cause: noReport, Advice: err.Error()}}}
	}

	w.must(json.Unmarshal([]byte(out), &h))
	h.Findings = slices.DeleteFunc(h.Findings, func(f ops.Finding) bool { return f.Note })
	if h.OK != (err == nil) || h.OK != (len(h.Findings) == 0) {
		w.failf("the exit of doctor (%v) contradicts its report: %s", err, out)
	}
	return h
}

// directory is all that the drill reads of status.
type directory struct {
	Cluster string
	Nodes   []struct{ ID, Addr string }
}

func (w *world) directory() (d directory) {
	if out, _ := w.ask("status", "--json"); out != "" {
		w.must(json.Unmarshal([]byte(out), &d))
	}
	return d
}

func (w *world) isMember(m *machine) bool {
	for _, n := range w.directory().Nodes {
		if n.Addr == m.Listen {
			return true
		}
	}
	return false
}

// machinesOf returns the machines at the addresses of some nodes.
func (w *world) machinesOf(ids []string) []*machine {
	var addrs []string
	for _, n := range w.directory().Nodes {
		if slices.Contains(ids, n.ID) {
			addrs = append(addrs, n.Addr)
		}
	}
	return w.where(func(m *machine) bool { return slices.Contains(addrs, m.Listen) })
}

// deploy deploys the Worker, with one of its faults or with none.
func (w *world) deploy(fault string) {
	dir := w.t.TempDir()
	config := fmt.Appendf(nil, workerConfig, fault, w.upstream)
	w.must(os.WriteFile(filepath.Join(dir, "worker.js"), workerSource, 0o600))
	w.must(os.WriteFile(filepath.Join(dir, "wrangler.json"), config, 0o600))

	_, err := w.ask("deploy", dir)
	w.must(err)
	w.isCodeBroken = fault != ""
}

func (w *world) newBucket() string {
	dir, err := os.MkdirTemp(w.dir, "bucket")
	w.must(err)
	return dir
}

// rotateKey makes a key file with a new first key. Running nodes keep their old file.
func (w *world) rotateKey() {
	old, _ := os.ReadFile(w.keyFile) // there is none at first
	w.keyFile = filepath.Join(w.t.TempDir(), "backup.key")
	w.must(os.WriteFile(w.keyFile, append([]byte(w.mustRun("backup", "keygen")), old...), 0o600))
}

func (w *world) backupFlags() []string {
	return []string{"--from", w.bucket, "--backup-key-file", w.keyFile, "--cluster", w.cluster}
}

// survivorFlags names the directories of the cluster's machines.
func (w *world) survivorFlags() (flags []string) {
	for _, m := range w.where(func(m *machine) bool { return !m.isStranger }) {
		flags = append(flags, "--survivors="+m.data())
	}
	return flags
}

var uselessSurvivor = regexp.MustCompile(`cannot restore from (\S+): .*leave it out`)

// restore stops all nodes, and replaces them by a restored cluster.
func (w *world) restore(flags ...string) {
	for _, m := range w.machines {
		m.kill()
	}
	first := w.newMachine(w.machines[0].host)
	args := append([]string{"restore", "--data", first.data(), "--replace=false"}, flags...)
	for {
		_, err := w.run(args...)
		useless := uselessSurvivor.FindStringSubmatch(fmt.Sprint(err))
		if useless == nil {
			w.must(err)
			break
		}
		i := slices.Index(args, "--survivors="+useless[1])
		args = slices.Delete(args, i, i+1)
	}

	for _, m := range w.machines {
		w.erase(m)
	}
	w.startSite(first)
}

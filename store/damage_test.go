package store

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// TestDamagedFiles damages each kind of file in a data directory, on a real file system. A node
// that starts afterwards has all data, or knows that it has lost some. If it does not start, the
// error names the directory and says to keep it.
func TestDamagedFiles(t *testing.T) {
	slowtest.Only(t)
	const values = 400
	dir := filepath.Join(t.TempDir(), "data")
	opts := Options{Logger: quiet, MemTableBytes: 1 << 20, CacheBytes: 1 << 20}
	opts.Fatal = func(msg string) { panic(msg) }
	e, err := Open(dir, opts)
	must(t, err)
	for i := range values { // most of them are in tables, the last ones in the WAL
		must(t, e.PutRecord(fmt.Sprint(i), []byte(strings.Repeat(fmt.Sprint(i), 1000))))
	}
	must(t, e.WriteWatermark([]Mark{{Group: 1, Replica: 1, Last: 7, LastTerm: 2, Term: 2,
		Commit: 7}}))
	killed := filepath.Join(t.TempDir(), "killed")
	must(t, os.CopyFS(killed, os.DirFS(dir)))
	must(t, e.Close())

	files := map[string]string{fileFormat: fileFormat, fileWatermark: fileWatermark,
		filePID: filePID, "log": "db/*.log", "table": "db/*.sst", "MANIFEST": "db/MANIFEST-*",
		"OPTIONS": "db/OPTIONS-*", "manifest marker": "db/marker.manifest.*",
		"format marker": "db/marker.format-version.*"}
	middle := func(b []byte) int { return len(bytes.TrimRight(b, "\x00")) / 2 } // see zeroedLog
	damages := map[string]func(name string, b []byte) error{
		"removed": func(name string, _ []byte) error { return os.Remove(name) },
		"emptied": func(name string, _ []byte) error { return os.Truncate(name, 0) },
		"cut":     func(name string, b []byte) error { return os.Truncate(name, int64(middle(b))) },
		"changed": func(name string, b []byte) error {
			if len(b) > 0 {
				b[middle(b)] ^= 0x55
			}
			return os.WriteFile(name, b, 0o600)
		},
	}
	for kind, pattern := range files {
		for how, do := range damages {
			t.Run(kind+" "+how, func(t *testing.T) {
				t.Parallel()
				dir := filepath.Join(t.TempDir(), "data")
				must(t, os.CopyFS(dir, os.DirFS(killed)))
				found, err := filepath.Glob(filepath.Join(dir, pattern))
				must(t, err)
				slices.Sort(found)
				if len(found) == 0 {
					t.Fatal("there is no such file")
				}
				name := found[len(found)-1]
				b, err := os.ReadFile(name)
				must(t, err)
				must(t, do(name, b))
				refused := make(chan string, 8)
				started := make(chan bool, 1)
				opts := opts
				opts.Fatal = func(msg string) {
					refused <- msg
					select {}
				}
				go func() {
					e, err := Open(dir, opts)
					if err != nil {
						refused <- err.Error()
						return
					}
					lost := 0
					for i := range values {
						v, ok, err := e.Record(fmt.Sprint(i))
						if err != nil {
							refused <- err.Error()
							return
						}
						if !ok || string(v) != strings.Repeat(fmt.Sprint(i), 1000) {
							lost++
						}
					}
					knows := e.Regressed(Mark{Group: ring.GroupID(1), Replica: 1, Last: 7,
						LastTerm: 2, Term: 2, Commit: 7})
					if lost > 0 && knows == nil {
						t.Errorf("%d values are lost, and nobody noticed", lost)
					}
					if knows != nil {
						wantError(t, knows, dir, "keep it")
					}
					_ = e.Close()
					started <- true
				}()
				select {
				case <-started:
				case msg := <-refused:
					wantError(t, errors.New(msg), dir, "keep it")
				case <-time.After(time.Minute):
					t.Fatal("the node neither starts nor ends")
				}
			})
		}
	}
}

//go:build slow

package storecmd

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/stores"
	"github.com/ringfence/ringfence/actor/workers/stores/kv"
	"github.com/ringfence/ringfence/actor/workers/stores/r2"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// bulkCluster has KV and R2, in virtual time.
type bulkCluster struct {
	*nodetest.Cluster
	t       *testing.T
	records readRecords
}

func runOnCluster(t *testing.T, nodes int, test func(*testing.T, bulkCluster)) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(30 * 365 * 24 * time.Hour) // bulk files refuse an expiration in the year 2000
		c := nodetest.Start(t, nodes, kv.NewClass(nil), r2.NewClass(nil), r2.BlobClass)
		asker := ops.New(c.Client(), []string{c.Node(0).Addr()}, time.Minute)
		test(t, bulkCluster{c, t, asker.Storage})
	})
}

func (c bulkCluster) check(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c bulkCluster) openKV(name string) actor.Ref {
	return c.Client().Object(binding.ClassKV, name)
}

func (c bulkCluster) listKVReaders(name string) []kvReader {
	return []kvReader{calledKV{c.openKV(name)}, storedKV{c.records, c.openKV(name).ID()}}
}

func (c bulkCluster) putKV(name string, entries ...kv.Entry) {
	c.t.Helper()
	for _, e := range entries {
		c.check(stores.Change(c.t.Context(), c.openKV(name), "Put", []kv.Entry{e}, nil))
	}
}

func (c bulkCluster) saveKVFile(text string) kvFile {
	path := filepath.Join(c.t.TempDir(), "keys.json")
	c.check(os.WriteFile(path, []byte(text), 0o666))
	return kvFile{&shell.App{Err: io.Discard}, path, (*kv.BulkReader).ReadEntries}
}

func (c bulkCluster) importKV(name, text string) *kvImport {
	c.t.Helper()
	im := &kvImport{file: c.saveKVFile(text), namespace: c.openKV(name)}
	c.check(im.writeFile(c.t.Context()))
	return im
}

func (c bulkCluster) dumpKV(r kvReader, prefix string) string {
	c.t.Helper()
	var out strings.Builder
	_, err := writeKVDump(c.t.Context(), &out, r, prefix, func(string, ...any) {})
	c.check(err)
	return out.String()
}

func TestKVDumpGivesEveryEntryBack(t *testing.T) {
	runOnCluster(t, 1, func(t *testing.T, c bulkCluster) {
		entries := []kv.Entry{
			{Key: "\x1b\u202e\"\n", Value: []byte("\ufeffé\r\n\u009b\u2028<\\"),
				Metadata: `"text"`},
			{Key: "binary", Value: []byte{0xff, 0}, Expiration: time.Now().Unix() + 3600},
			{Key: "empty", Metadata: "{\"z\":12345678901234567890,\"a\":\"\\ud800\u202e<\"}"},
			{Key: "large", Value: make([]byte, slowtest.Pick(1<<20+1, kv.MaxValue))},
			{Key: "parts", Value: bytes.Repeat([]byte("é"), 40_000)},
		}
		c.putKV("a", entries...)
		c.importKV("a", "["+strings.Repeat(`{"key": "many/0", "value": ""},`, 2)+
			formatItems(1100, `{"key": "many/%d", "value": "v"}`)+"]")
		var dump string
		for i, r := range c.listKVReaders("a") {
			dump = c.dumpKV(r, "")
			if !json.Valid([]byte(dump)) || !cli.Plain([]byte(dump)) || len(dump) > 2*kv.MaxValue {
				t.Fatalf("the dump of %d bytes is %.300q", len(dump), dump)
			}
			name := fmt.Sprint("copy", i)
			if im := c.importKV(name, dump); im.written != 1105 || im.equal != 0 {
				t.Errorf("got %+v", im)
			}
			for _, want := range entries {
				got, err := calledKV{c.openKV(name)}.readKeys(t.Context(), []string{want.Key})
				c.check(err)
				if got[0] == nil {
					t.Fatalf("%q is lost", want.Key)
				}
				if e := got[0]; !bytes.Equal(e.Value, want.Value) || e.Metadata != want.Metadata ||
					e.Expiration != want.Expiration {
					t.Errorf("%q has become %.99q, %s, %d", want.Key, e.Value, e.Metadata,
						e.Expiration)
				}
			}
			if got := strings.Count(c.dumpKV(r, "many/10"), `"key"`); got != 111 {
				t.Errorf("the prefix selects %d keys", got)
			}
		}
		var packed bytes.Buffer
		w := gzip.NewWriter(&packed)
		_, err := io.WriteString(w, dump)
		c.check(errors.Join(err, w.Close()))
		if im := c.importKV("copy0", packed.String()); im.equal != 1105 {
			t.Errorf("a second import skips only %d keys", im.equal)
		}
	})
}

func formatItems(count int, format string) string {
	items := make([]string, count)
	for i := range items {
		items[i] = fmt.Sprintf(format, i)
	}
	return strings.Join(items, ",\n")
}

func TestOldKVDumpKeepsOnlyLivingKeys(t *testing.T) {
	runOnCluster(t, 1, func(t *testing.T, c bulkCluster) {
		c.putKV("a", kv.Entry{Key: "gone", TTL: 60}, kv.Entry{Key: "soon", TTL: 70})
		dump := c.dumpKV(calledKV{c.openKV("a")}, "")
		time.Sleep(65 * time.Second)
		if im := c.importKV("b", dump); im.expired != 1 || im.written != 1 {
			t.Errorf("got %+v", im)
		}
		for _, r := range append(c.listKVReaders("a"), c.listKVReaders("b")...) {
			if got := c.dumpKV(r, ""); strings.Contains(got, "gone") ||
				!strings.HasSuffix(dump, got[1:]) || !strings.Contains(got, "soon") {
				t.Errorf("got %s of %s", got, dump)
			}
		}
	})
}

func TestLastItemOfAKeyWinsEvenIfItIsStored(t *testing.T) {
	runOnCluster(t, 1, func(t *testing.T, c bulkCluster) {
		c.putKV("a", kv.Entry{Key: "k", Value: []byte("last")})
		c.importKV("a", `[{"key": "k", "value": "first"}, {"key": "k", "value": "last"}]`)
		if got := c.dumpKV(calledKV{c.openKV("a")}, ""); !strings.Contains(got, "last") {
			t.Errorf("got %s", got)
		}
	})
}

func TestKVDumpFollowsWritesBetweenItsReads(t *testing.T) {
	runOnCluster(t, 1, func(t *testing.T, c bulkCluster) {
		for _, r := range c.listKVReaders("a") {
			old := make([]byte, kvReadBytes)
			c.putKV("a", kv.Entry{Key: "a"}, kv.Entry{Key: "b", Value: old, Metadata: "1"},
				kv.Entry{Key: "c", Value: old[:5000]})
			var got []string
			c.check(r.visitEntries(t.Context(), "", func(e kv.Entry) error {
				got = append(got, e.Key+string(e.Value)+e.Metadata)
				if e.Key == "a" {
					c.putKV("a", kv.Entry{Key: "b", Value: []byte("new"), Metadata: "2"})
					return stores.Change(t.Context(), c.openKV("a"), "Delete", []string{"c"}, nil)
				}
				return nil
			}))
			// The called reader takes a and b together, because their values fit one read.
			if len(got) != 2 || got[1] != "bnew2" && got[1] != "b"+string(old)+"1" {
				t.Errorf("got %.20q", got)
			}
		}
	})
}

func TestInterruptedKVDumpCannotBeImported(t *testing.T) {
	runOnCluster(t, 1, func(t *testing.T, c bulkCluster) {
		c.importKV("a", "["+formatItems(300, `{"key": "%0500d", "value": "v"}`)+"]")
		ctx, interrupt := context.WithCancel(t.Context())
		var out strings.Builder
		seen := 0
		_, err := writeKVDump(ctx, &out, calledKV{c.openKV("a")}, "", func(string, ...any) {
			if seen++; seen == 150 {
				interrupt()
			}
		})
		if err == nil || out.Len() == 0 || json.Valid([]byte(out.String())) {
			t.Errorf("got %v after %d bytes", err, out.Len())
		}
	})
}

func TestKVBulkGetAndDeleteTakeEveryListOfKeys(t *testing.T) {
	runOnCluster(t, 1, func(t *testing.T, c bulkCluster) {
		c.importKV("a", `[{"key": "stays", "value": "/w", "base64": true},`+
			formatItems(1100, `{"key": "k%d", "value": "v"}`)+"]")
		readers, out := c.listKVReaders("a"), new(strings.Builder)
		openKeys := func(text string) kvFile {
			file := c.saveKVFile(text)
			file.read, file.a.Out = (*kv.BulkReader).ReadKeys, out
			return file
		}
		for _, r := range readers {
			out.Reset()
			c.check(writeKVValues(t.Context(), r,
				openKeys(`["k1", {"name": "k"}, {"key": "stays"}]`)))
			const want = `{"k1":{"value":"v"},"k":{"value":null},` +
				`"stays":{"value":"/w==","base64":true}}`
			if got := strings.Join(strings.Fields(out.String()), ""); got != want {
				t.Errorf("got %s", got)
			}
		}
		out.Reset()
		c.check(writeKVKeys(t.Context(), out, readers[1], "k"))
		for _, list := range []string{out.String(), c.dumpKV(readers[0], "k")} {
			if n, err := deleteKVKeys(t.Context(), c.openKV("a"), openKeys(list)); n != 1100 {
				t.Errorf("deleted %d keys: %v", n, err)
			}
		}
		if got := c.dumpKV(readers[0], ""); strings.Count(got, `"key"`) != 1 {
			t.Errorf("got %.200s", got)
		}
	})
}

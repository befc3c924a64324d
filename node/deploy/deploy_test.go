package deploy

import (
	"bytes"
	"context"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/actortest"
	"github.com/ringfence/ringfence/node/deploy/plan"
)

// Package node/nodetest has the tests with clusters.

type senderFunc func(name string) (*response, error)

func (f senderFunc) Request(_ context.Context, _, name string, _ []byte) ([]byte, error) {
	r, err := f(name)
	if err != nil {
		return nil, err
	}
	return actor.Marshal(r)
}

// follow runs a Follower for some seconds of virtual time.
func follow(t *testing.T, s senderFunc) (f *Follower) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		f = NewFollower(nil)
		f.Run(ctx, s)
	})
	return f
}

func numberAfterLateResponse(t *testing.T) uint64 {
	n := uint64(2)
	return follow(t, func(name string) (*response, error) {
		if name != requestTable { // the relay of deletions may ask first
			return &response{}, nil
		}
		defer func() { n = 1 }()
		return &response{Table: &plan.Table{Head: plan.Head{Number: n, Revision: n}}}, nil
	}).view.Load().table.Head.Number
}

func TestFollowerTakesNoOlderTable(t *testing.T) {
	if n := numberAfterLateResponse(t); n != 2 {
		t.Errorf("it runs table %d", n)
	}
}

func TestUploadsBeyondTheLimits(t *testing.T) {
	large := make([]byte, MaxFile+1)
	assets := func(n, size int) *Upload {
		u := &Upload{Assets: &Assets{Files: map[string][]byte{}}}
		for i := range n {
			u.Assets.Files[fmt.Sprint("/", i)] = large[:size]
		}
		return u
	}
	for want, u := range map[string]*Upload{
		"its bundle has":      {Code: large},
		"its variables have":  {Vars: map[string]json.RawMessage{"A": large[:plan.MaxVariables]}},
		"the asset /0 has":    assets(1, MaxAsset+1),
		"it has 20001 assets": assets(MaxAssets+1, 0),
		"it has 11 assets":    assets(11, MaxAsset),
	} {
		if err := u.Check(); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	if p, err := (&Upload{Map: large}).pack(); err != nil || len(p.warnings) != 1 {
		t.Errorf("with a large source map: %v", err)
	}
	members := senderFunc(func(string) (*response, error) { return &response{}, nil })
	_, err := Deploy(t.Context(), members,
		&Upload{Worker: "chat", Missing: map[string]string{"DB": "D1", "KV": "KV"}}, Options{})
	if err == nil || !strings.Contains(err.Error(),
		"DB (D1), the binding KV (KV); remove that, or pass --allow") {
		t.Errorf("got %v", err)
	}
}

type testFile struct{ o fileObject }

func (f *testFile) Put(ctx context.Context, q request) (bool, error) { return f.o.put(ctx, &q) }

func (*testFile) Alarm(context.Context, actor.AlarmInfo) error { return nil }

func TestFilesAreVerified(t *testing.T) {
	content := []byte(strings.Repeat("ab", partBytes/2) + "c")
	class := actor.Define("File", func(_ context.Context, s *actor.State) (*testFile, error) {
		return &testFile{fileObject{hash: hashOf(content), storage: s.Storage()}}, nil
	})
	o := actortest.New[*testFile](t, class, "a")
	for i, step := range []struct {
		part int
		data string
		want string
	}{
		{askOnly, "", "false"},
		{1, "c", "do not have its hash"}, // the first part is missing
		{0, "ab", "does not fit"},
		{2, "c", "does not fit"},
		{0, string(content[:partBytes]), "false"},
		{askOnly, "", "false"},
		{1, "x", "do not have its hash"},
		{0, string(content[:partBytes]), "false"},
		{1, "c", "true"},
		{1, "x", "true"}, // it no longer changes
	} {
		complete, err := actor.Call[bool](t.Context(), o, "Put",
			request{Size: len(content), Part: step.part, Data: []byte(step.data)})
		if got := fmt.Sprint(complete, err); !strings.Contains(got, step.want) ||
			err != nil && step.want == "false" {
			t.Errorf("step %d: got %s, want %s", i, got, step.want)
		}
	}
}

// sample returns the stored values of a table in which every field is set, and its manifest.
func sample(t testing.TB) (values map[string][]byte, manifest []byte) {
	p, err := (&Upload{Code: []byte("code"), Map: []byte("map"), Required: []string{"KEY"},
		Vars:     map[string]json.RawMessage{"N": []byte("1")},
		Bindings: map[string]string{"R": "Room"},
		Missing:  map[string]string{"DB": "D1"}, CPU: time.Second, Sources: &Sources{Entry: "a.js"},
		Migrations: []plan.Migration{{Tag: "v1", New: []string{"Room"}}},
		Assets: &Assets{Binding: "ASSETS", NotFoundHandling: "404-page", HTMLHandling: "none",
			RunWorkerFirst: []string{"/*"}, Files: map[string][]byte{"/a": {}}},
	}).pack()
	if err != nil {
		t.Fatal(err)
	}
	p.dropMarks()

	var table plan.Table
	_, err = table.Announce(&plan.Change{ID: "one", Kind: plan.KindDeploy, Worker: "chat",
		By:      "ann",
		Message: "first", At: 1000, Code: &plan.Code{Manifest: p.manifest, Percent: 100,
			Hosts: &[]string{"chat.test"}, Secrets: &map[string]string{"KEY": "hush"},
			Bindings: map[string]string{"R": "Room"}, Required: []string{"KEY"}, VarBytes: 2,
			Exports: []string{"Room"}, Migrations: []plan.Migration{{Tag: "v1",
				New: []string{"Room"}}}}})
	pending := table.Announced("one")
	if _, err2 := table.Switch("one"); err != nil || err2 != nil {
		t.Fatal(err, err2)
	}
	table.Pending, values = []*plan.Pending{pending}, map[string][]byte{}
	for key, v := range valuesOf(&table) {
		values[key], _ = actor.Marshal(v)
	}
	return values, p.files[p.manifest]
}

// Clusters have stored such tables. Add a file for a new format; never change this one.
func TestStoredFormat(t *testing.T) {
	written, manifest := sample(t)
	stored, _ := os.ReadFile("testdata/format-1.txt")
	if !strings.HasPrefix(string(stored), fmt.Sprintf("manifest %s\n", manifest)) {
		t.Errorf("the manifest is %s", manifest)
	}

	values := map[string][]byte{}
	for line := range strings.Lines(string(stored)) {
		key, digits, _ := strings.Cut(strings.TrimSpace(line), " ")
		values[key], _ = hex.DecodeString(digits)
	}
	table, err := decodeTable(values)
	if err != nil || table.Workers["chat"].Secrets["KEY"] != "hush" || len(table.Pending) != 1 {
		t.Fatalf("got %+v, %v", table, err)
	}
	const key = "worker/chat"
	if !bytes.Equal(written[key], values[key]) {
		t.Errorf("a Worker is written as %x", written[key])
	}
	if head, err := decodeHead(written[keyHead]); err != nil || head.Format != plan.Format {
		t.Errorf("the written head is %+v: %v", head, err)
	}

	values[keyHead], _ = actor.Marshal(plan.Head{Format: plan.Format + 1})
	if _, err := decodeTable(values); err == nil {
		t.Error("it reads a later format")
	}
}

func FuzzTable(f *testing.F) {
	values, _ := sample(f)
	change, _ := actor.Marshal(request{Name: requestAnnounce,
		Change: &plan.Change{ID: "two", Kind: plan.KindRollback, Worker: "chat"}})
	f.Add(values["names"], values["worker/chat"], values["pending/one"], change)
	f.Fuzz(func(t *testing.T, names, worker, pending, body []byte) {
		table, err := decodeTable(map[string][]byte{"names": names, "worker/chat": worker,
			"pending/one": pending})
		q, bad := decode[request](body)
		if err == nil && bad == nil {
			_ = step(t.Context(), table, q, new(response))
			newView(table.Redacted(), nil)
			table.Manifests()
		}
	})
}

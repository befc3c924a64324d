package deploy

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/ring/util/script"
)

var sampleBindings = []binding.Binding{
	{Kind: binding.Service, Name: "PAY", Target: "back", Export: "Pay", Props: `{"key":"hush"}`},
	{Kind: binding.Object, Name: "TALLY", Target: "back", Export: "Tally"}}

// Clusters have stored such tables, so the file never changes.
func TestStoredFormatOfBindings(t *testing.T) {
	p, err := (&Upload{Code: []byte("code"), External: sampleBindings}).pack()
	if err != nil {
		t.Fatal(err)
	}
	p.dropMarks()

	var table plan.Table
	pending, err := table.Announce(&plan.Change{ID: "one", Kind: plan.KindDeploy, Worker: "front",
		Code: &plan.Code{Manifest: p.manifest, Percent: 100, Hosts: &[]string{plan.NoHost},
			External: sampleBindings, ExportNames: []string{"default"}, AllowMissing: true}})
	if err != nil {
		t.Fatal(err)
	}
	worker, _ := actor.Marshal(pending.Worker)
	const file = "testdata/format-2.txt"
	stored, _ := os.ReadFile(file)
	script.Compare(t, file, fmt.Sprintf("manifest %s\nworker/front %x\n", p.files[p.manifest],
		worker), string(stored))
	if strings.Contains(string(worker), "hush") {
		t.Error("the table shows props to readers")
	}

	last, next := []byte("code"), p.files[p.manifest]
	files := senderFunc(func(string) (*response, error) {
		last, next = next, last
		return &response{Data: last, Size: len(last)}, nil
	})
	u, err := Download(t.Context(), files, "front", &pending.Worker.Versions[0])
	if err != nil || !slices.Equal(u.External, sampleBindings) || len(u.ExportNames) != 1 {
		t.Errorf("downloaded %+v, %v", u, err)
	}
	code, err := (&asker{sender: files}).code(t.Context(), p.manifest)
	if err != nil || !slices.Equal(code.External, sampleBindings) {
		t.Errorf("runs %+v, %v", code, err)
	}
}

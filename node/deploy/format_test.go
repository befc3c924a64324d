package deploy

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/js/binding"
	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/ring/script"
)

var sampleBindings = []binding.Binding{
	{Kind: binding.Service, Name: "PAY", Target: "back", Export: "Pay", Props: `{"key":"hush"}`},
	{Kind: binding.Object, Name: "TALLY", Target: "back", Export: "Tally"}}

func TestFormatRisesOnlyWhenAllProcessesReadIt(t *testing.T) {
	current, allow := member{Format: plan.Format}, Options{AllowMissing: true}
	raised := &plan.Table{Head: plan.Head{Format: plan.Format}}
	for i, c := range []struct {
		member  member
		list    response
		options Options
		want    string
	}{
		{current, response{}, Options{}, "2 map[]"},
		{member{Addr: "a"}, response{}, Options{}, "at a runs 0.2.0"},
		{member{Silent: true}, response{}, Options{}, "may run 0.2.0"},
		{member{Silent: true, Format: plan.Format}, response{}, Options{}, "2 map[]"},
		{current, response{Outdated: []string{"gateway g"}}, Options{}, "gateway g runs 0.2.0"},
		{current, response{Outdated: []string{"gateway g"}, Table: raised}, allow, "2 map[]"},
		{member{}, response{}, allow, "0 map[PAY:services TALLY:script_name]"},
		{member{}, response{Table: raised}, allow, "PAY (services) needs 0.3.0"},
		{member{}, response{}, Options{AllowMissing: true, Hosts: []string{"none"}}, "none needs"},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := senderFunc(func(string) (*response, error) { return &c.list, nil })
			d := &deployment{asker: asker{sender: s}, members: []member{c.member}}
			u, err := d.fitFormat(t.Context(), &Upload{External: sampleBindings}, &c.options)
			got := fmt.Sprint(err)
			if err == nil {
				got = fmt.Sprint(len(u.External), u.Missing)
			}
			if !strings.Contains(got, c.want) {
				t.Errorf("case %d: got %q, want %q", i, got, c.want)
			}
		})
	}
}

// Clusters have stored such tables, so the file never changes.
func TestStoredFormatOfBindings(t *testing.T) {
	p, err := (&Upload{Code: []byte("code"), External: sampleBindings}).pack()
	if err != nil {
		t.Fatal(err)
	}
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
	if checkReadable(&table, 0) == nil || checkReadable(&table, plan.Format) != nil {
		t.Errorf("the wrong processes get a table of format %d", table.Head.Format)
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

func TestStoresAndTriggersAreMissingBesideOldNodes(t *testing.T) {
	s := senderFunc(func(string) (*response, error) { return &response{}, nil })
	d := &deployment{asker: asker{sender: s}, members: []member{{}}}
	u := &Upload{External: []binding.Binding{{Kind: binding.Cron, Target: "0 3 * * *"},
		{Kind: binding.KV, Name: "KV", Target: "notes"}}}
	_, err := d.fitFormat(t.Context(), u, &Options{})
	if !strings.Contains(fmt.Sprint(err), `the cron trigger "0 3 * * *" needs 0.3.0`) {
		t.Errorf("got %v", err)
	}
	u, err = d.fitFormat(t.Context(), u, &Options{AllowMissing: true})
	if err != nil || fmt.Sprint(u.External, u.Missing) != "[] map[KV:kv_namespaces]" {
		t.Errorf("with --allow-missing: got %+v, %v", u, err)
	}
}

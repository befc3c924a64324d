package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
)

func TestOperationsAreRankedByTheirRatioToThePeer(t *testing.T) {
	row := func(name string, ours, release float64, peer ...float64) operation {
		return operation{Name: name, Peer: "workerd", part: part{What: "rows",
			Current: map[string][]float64{onQuickJS: {ours}, onWorkerd: peer},
			Release: map[string][]float64{onQuickJS: {release}}}}
	}
	alone := row("alone/1", 5, 5)
	alone.Memory = []peak{{"quickjs", 1500}}
	b := operationsBlock([]operation{alone, row("costly/1", 8, 16, 4), row("behind/1", 3, 2, 1)})

	wantOnce(t, b.String(), "\npeak MiB in alone/1: quickjs 1,500\n", `
behind/1 | rows | workerd | 3,000 | 2,000 | 1,000 | 3.00 | 1.50
costly/1 | rows | workerd | 8,000 | 16,000 | 4,000 | 2.00 | 0.50
alone/1 | rows | workerd | 5,000 | 5,000 | - | - | 1.00
`)
}

func TestOperationsAreChosenByNameOrSize(t *testing.T) {
	for names, want := range map[string]string{
		"insert,select/10": "insert/10 insert/1000 select/10",
		"databases":        "databases/50 databases/5000",
		slowOperation:      slowOperation,
	} {
		o := mustParse(t, "--operations --release old --workloads "+names)
		if got := strings.Join(o.rows, " "); got != want {
			t.Errorf("%s: got %s, want %s", names, got, want)
		}
	}

	o := mustParse(t, "--operations")
	if len(o.rows) != len(listOperationRows())-1 || slices.Contains(o.rows, slowOperation) {
		t.Errorf("by default: %v", o.rows)
	}
}

func TestAnOperationWithAnotherResultFails(t *testing.T) {
	answering := func(engine, digest string) *engineServer {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			_, _ = io.WriteString(w, digest)
		}))
		t.Cleanup(s.Close)
		return &engineServer{workerd: newWorkerd(s.Listener.Addr().String()), engine: engine}
	}
	servers := []*engineServer{answering(onQuickJS, "1"), answering(onV8, "1"),
		answering(onWorkerd, "2")}

	err := computation{name: "select/10"}.checkWhole(t.Context(), servers)
	if err == nil || !strings.Contains(err.Error(), "on workerd differs") {
		t.Errorf("got %v", err)
	}
}

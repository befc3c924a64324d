package plan

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

func TestFullTableRefusesNewWorkersFirst(t *testing.T) {
	s := newScoped(t)
	try := func(kind Kind, worker string, size int, refusal string) {
		t.Helper()
		_, err := s.apply(&Change{Kind: kind, Worker: worker, Secret: "KEY", WorkerBytes: size})
		if (err == nil) != (refusal == "") || !strings.Contains(fmt.Sprint(err), refusal) {
			t.Fatalf("%s of %s with %d bytes: got %v, want %q", kind, worker, size, err, refusal)
		}
	}
	for i := 1; i < MaxWorkers; i++ {
		name := fmt.Sprint("w", i)
		s.table.Workers[name] = &Worker{Name: name}
	}

	try(KindPutSecret, "new", 0, "at most 512 Workers")
	try(KindUndeploy, "w1", maxBytesToGrow+1, "")
	try(KindPutSecret, "blog", 0, "")
	try(KindPutSecret, "new", maxBytesToAdd+1, "no room")
	try(KindPutSecret, "blog", maxBytesToAdd+1, "")
	try(KindPutSecret, "blog", maxBytesToGrow+1, "no room")
	try(KindPutSecret, "new", 0, "")
}

func TestChangesOfAForkLeaveItsTableAlone(t *testing.T) {
	s := newScoped(t)
	code := parseCode("front", []string{"hosts=front.test", "script_name=back.Room"})
	code.AllowMissing = true
	if _, err := s.apply(&Change{Kind: KindDeploy, Worker: "front", Code: code}); err != nil {
		t.Fatal(err)
	}
	original := s.table
	before, _ := json.Marshal(original)

	s.table = *original.Fork()
	s.mustDeploy(nil, "back", "hosts=back.test", "code=Room", "bind=Room")
	if len(s.table.Workers["front"].stable().Bindings) != 1 {
		t.Error("the binding is still open")
	}
	if after, _ := json.Marshal(original); string(after) != string(before) {
		t.Errorf("the table has become %s", after)
	}
}

func TestBriefTableKeepsTheStoresOfEarlierVersions(t *testing.T) {
	s := newScoped(t)
	for _, store := range []string{"old", "old", "new", "new"} {
		s.mustDeploy(nil, "shop", "hosts=shop.test", "d1_databases="+store)
	}

	brief := s.table.Brief("blog")
	if w := brief.Workers["shop"]; len(w.Versions) != 2 || w.stable() == nil ||
		!w.keeps("RingfenceD1/old") || len(brief.Workers["blog"].History) != 1 {
		t.Errorf("got %+v", w)
	}
}

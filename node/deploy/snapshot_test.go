package deploy

import (
	"fmt"
	"reflect"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/node/deploy/plan"
)

func TestFollowerGetsOnlyTheWorkersThatHaveChanged(t *testing.T) {
	s := new(snapshot)
	store := func(revision uint64, eras ...int) *plan.Table {
		table := &plan.Table{Head: plan.Head{Revision: revision}, Workers: map[string]*plan.Worker{}}
		for i, era := range eras {
			table.Workers[fmt.Sprint(i)] = &plan.Worker{Era: era}
		}
		values := map[string][]byte{}
		for key, v := range valuesOf(table) {
			values[key], _ = actor.Marshal(v)
		}
		s, _ = s.successor(values)
		return table
	}
	check := func(known *plan.Table, changes bool, want int) {
		t.Helper()
		var sent response
		s.answer(&request{Revision: known.Head.Revision, Changes: changes}, &sent)
		b, _ := actor.Marshal(sent)
		r, _ := decode[response](b)
		if len(r.Table.Workers) != want || !r.addUnchanged(known) ||
			!reflect.DeepEqual(r.Table, s.table) {
			t.Errorf("got %+v, want %d Workers", sent.Table, want)
		}
	}

	first := store(1, 1, 1, 1)
	second := store(2, 1, 2, 1)
	store(3, 1, 2)
	check(first, true, 1)
	check(second, true, 0)
	check(second, false, 2) // without request.Changes

	store(5, 1, 2) // another owner has had revision 4
	check(second, true, 2)
}

func TestKeyOfAProgramHasAllFieldsOfAClass(t *testing.T) {
	if reflect.TypeFor[program.Class]().NumField() != 4 {
		t.Error("add the new field to keyOf")
	}
}

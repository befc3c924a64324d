package shard

import (
	"fmt"
	"testing"
)

func TestUndosKeepTheNewestOnceEach(t *testing.T) {
	var record []byte
	for i := range keptUndos + 1 {
		r := Rewind{Promise: fmt.Sprint("p", i), Undo: fmt.Sprint("u", i)}
		record = AddUndo(AddUndo(record, r), r) // a rewind may repeat its step
	}
	for promise, want := range map[string]string{"p0": "", "p1": "u1", "p100": "u100", "p": ""} {
		if got, ok := FindUndo(record, promise); got != want || ok != (want != "") {
			t.Errorf("%s: got %q, %t, want %q", promise, got, ok, want)
		}
	}
}

package tenure

import (
	"fmt"
	"os"
	"reflect"
	"testing"

	"github.com/ringfence/ringfence/actor"
)

// TestObjectsThatShareAHash checks that objects from different classes with the same key, which
// share a hash chain, can each be removed.
func TestObjectsThatShareAHash(t *testing.T) {
	classes := []string{"A", "B", "C"}
	for _, first := range classes {
		for _, second := range classes {
			m, in := newObjects(), map[string]*object{}
			for _, c := range classes {
				in[c] = &object{id: actor.ID{Class: c, Key: "k"}}
				m.add(in[c])
			}
			for _, gone := range []string{first, second} {
				if o := in[gone]; o != nil {
					m.remove(o)
					m.remove(o) // has no effect
					delete(in, gone)
				}
			}
			for _, c := range classes {
				if got := m.find(actor.ID{Class: c, Key: "k"}); got != in[c] {
					t.Errorf("without %s and %s: %s is %v, want %v", first, second, c, got, in[c])
				}
			}
			if m.n != len(in) || m.find(actor.ID{Class: "A", Key: "other"}) != nil {
				t.Errorf("without %s and %s: %d objects", first, second, m.n)
			}
		}
	}
}

// TestMain checks that no test wrote to the empty mailbox, turns and overlay shared by all idle
// objects.
func TestMain(m *testing.M) {
	code := m.Run()
	if !reflect.DeepEqual(*noMailbox, mailbox{}) || *noTurns != (turns{}) ||
		!reflect.DeepEqual(*noOverlay, overlay{}) {
		fmt.Printf("FAIL: what quiet objects share was written: %+v, %+v, %+v\n", *noMailbox,
			*noTurns, *noOverlay)
		code = 1
	}
	os.Exit(code)
}

package engine

import (
	"testing"

	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// About every other run of the program ends while V8 is marking, with its garbage still reachable.
func TestGarbageOfAStepDoesNotCount(t *testing.T) {
	slowtest.Only(t)
	for range 10 {
		vm, _ := newVM(t)
		err := vm.Step(0, "run", `for (let i = 0; i < 300; i++) {
			const text = String(i).repeat(40000)
			Object.keys({ [text]: [text], get a() { return text } })
		}`)
		if err != nil || vm.Used() > 8<<20 {
			t.Fatalf("got %v, with %d KiB in use", err, vm.Used()>>10)
		}
		vm.Close()
	}
}

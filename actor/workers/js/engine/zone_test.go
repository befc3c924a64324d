package engine

import (
	"os"
	"os/exec"
	"testing"
)

func TestLocalTimeIsUTC(t *testing.T) {
	const zone = "JST-9"
	if os.Getenv("TZ") != zone { // a process reads its zone once
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestLocalTimeIsUTC$")
		cmd.Env = append(os.Environ(), "TZ="+zone)
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		return
	}
	vm, _ := newVM(t)
	got, err := vm.Call("run", `[new Date(0).getHours(), +new Date(1970, 0),
		Date.parse("1970-01-01T00:00")].join()`)
	if got != "0,0,0" || os.Getenv("TZ") != zone {
		t.Errorf("got %v, %v; TZ is %q", got, err, os.Getenv("TZ"))
	}
}

package engine

import (
	"strings"
	"testing"
	"time"
)

// The second VM reads the compiled module, and so never sees the literal.
func TestALargeLiteralMatchesInEachVM(t *testing.T) {
	m := &Module{Name: "large.js", Source: []byte(
		`globalThis.got = /` + strings.Repeat("()", 300) + `(a)/.exec("a")[301]`)}
	for i := range 2 {
		vm, _ := newVM(t)
		if _, err := vm.Import(time.Minute, m, "names"); err != nil {
			t.Fatal(err)
		}
		if got, err := vm.Call("run", "got"); got != "a" {
			t.Errorf("VM %d: got %v, %v", i, got, err)
		}
	}
}

func TestLargeRegExpsAndTheLastMatchLeakNothing(t *testing.T) {
	needQuickJS(t)
	vm, _ := newVM(t)
	vm.installLastMatch()
	var used [2]int
	for i := range used {
		_, err := vm.Call("run", `for (let i = 0; i < 50; i++) {
			const text = "a".repeat(2e4) + i, source = "(?<n>a{20000})" + "()".repeat(260)
			new RegExp(source, "d").exec(text)
			RegExp.input = RegExp.$1 + text.replace(/a/, "") + text.replace(/b/, "")
			try { new RegExp(source + "(") } catch {}
		}`)
		if err != nil || vm.Collect() != nil {
			t.Fatal(err)
		}
		used[i] = vm.Used()
	}
	if grown := used[1] - used[0]; grown > 64<<10 {
		t.Errorf("the heap has grown by %d bytes", grown)
	}
}

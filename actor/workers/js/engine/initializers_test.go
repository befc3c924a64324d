package engine

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"
)

func importSource(vm *VM, name, source string) error {
	_, err := vm.Import(time.Minute, &Module{Name: name, Source: []byte(source)}, "names")
	return err
}

// A frame at 1:1 means that the compiler has scanned back to the start of the module for the class.
func TestClassInitializersHaveTheirOwnPosition(t *testing.T) {
	needQuickJS(t)
	vm, _ := newVM(t)
	for i, class := range []string{
		`class A { static { null.x } }`,
		`class A { static ["prototype"] }`,
		`new class extends Frozen { x }`,
		`new class extends Frozen { constructor() { super() } x }`,
		`(() => class { static { class B { static { null.x } } } })()`,
	} {
		name := fmt.Sprintf("class%d.js", i)
		err := importSource(vm, name,
			"import 'library.js'\nfunction Frozen() { Object.freeze(this) }\nObject(); "+class)
		var e *Exception
		if !errors.As(err, &e) {
			t.Fatalf("%s: got %v, want an exception", class, err)
		}
		if n := strings.Count(e.Stack, name+":3:"); n < 2 || n != strings.Count(e.Stack, name) {
			t.Errorf("%s: want all frames in line 3, got\n%s", class, e.Stack)
		}
	}
}

func TestLocatingInitializersChangesNothingElse(t *testing.T) {
	needQuickJS(t)
	vm, _ := newVM(t)
	const class = "class A { x = () => 1; static { class B { #y = 2 } } }"
	for n := 1; n < len(class); n++ {
		var e *Exception
		if err := importSource(vm, fmt.Sprint(n), class[:n]); !errors.As(err, &e) {
			t.Fatalf("%s: got %v, want an exception", class[:n], err)
		}
	}
	// Some of these names and strings have the size of a definition.
	for n := int(definitionSize) - 40; n < int(definitionSize); n++ {
		source := fmt.Sprintf(`function first() {}
			class A { static text = "%s" }
			if (A.text !== "\0".repeat(%d) || first.columnNumber !== 1) throw Error("changed")`,
			strings.Repeat(`\0`, n), n)
		for _, name := range []string{fmt.Sprint(n), strings.Repeat("n", n)} {
			if err := importSource(vm, name, source); err != nil {
				t.Fatalf("%d bytes: %v", n, err)
			}
		}
	}
}

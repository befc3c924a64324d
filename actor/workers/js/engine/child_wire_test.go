package engine

import (
	"errors"
	"testing"
)

// A child runs the Worker's code, so its frames may have any content.
func FuzzFrame(f *testing.F) {
	var vm VM
	f.Add(vm.appendValue(nil, []any{nil, true, 0.5, "é", "a\xed\xa0\x80", []byte{1}, []any{}}))
	f.Add([]byte{tagList, 255, 255, 255, 255})
	f.Fuzz(func(t *testing.T, frame []byte) {
		defer func() {
			if p := recover(); p != nil {
				if err, _ := p.(error); !errors.Is(err, ErrBroken) {
					t.Fatal(p)
				}
			}
		}()
		(&decoder{rest: frame, room: 1 << 20}).readValue(0) // any other panic fails the test
	})
}

package codec

import (
	"reflect"
	"strings"
	"testing"
)

type (
	treeOfMaps  map[string]treeOfMaps
	treeOfLists []treeOfLists
	forest      struct {
		Maps  treeOfMaps
		Lists treeOfLists
	}
)

// TestTypesThatContainThemselves uses JSON with types that are recursive without a struct
// in the cycle.
func TestTypesThatContainThemselves(t *testing.T) {
	const text = `{"Maps":{"a":{"b":{}}},"Lists":[[],[[]]]}`
	if err := CheckJSON(reflect.TypeFor[forest](), []byte(text)); err != nil {
		t.Fatal(err)
	}
	var f forest
	if err := UnmarshalJSON([]byte(text), &f); err != nil {
		t.Fatal(err)
	}
	if got, err := MarshalJSON(f); err != nil || string(got) != text {
		t.Errorf("%s, %v", got, err)
	}
}

func TestErrorBelowAnEmptyKey(t *testing.T) {
	_, err := Marshal(map[string]map[string]any{"a": {"": make(chan int)}})
	if err == nil || !strings.Contains(err.Error(), "chan int") {
		t.Errorf("the error does not name the cause: %v", err)
	}
}

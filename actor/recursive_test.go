package actor

import (
	"context"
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

func (*forest) Echo(_ context.Context, f forest) (forest, error) { return f, nil }

// TestTypesThatContainThemselves sends JSON to a method whose types are recursive without a struct
// in the cycle.
func TestTypesThatContainThemselves(t *testing.T) {
	const text = `{"Maps":{"a":{"b":{}}},"Lists":[[],[[]]]}`
	c := Define("Forest",
		func(context.Context, *State) (*forest, error) { return new(forest), nil })
	m, _ := c.Method("Echo")
	if err := m.CheckJSON([]byte(text)); err != nil {
		t.Fatal(err)
	}
	var f forest
	if err := decode(EncodingJSON, []byte(text), &f); err != nil {
		t.Fatal(err)
	}
	if got, err := encode(EncodingJSON, f); err != nil || string(got) != text {
		t.Errorf("%s, %v", got, err)
	}
}

func TestErrorBelowAnEmptyKey(t *testing.T) {
	_, err := Marshal(map[string]map[string]any{"a": {"": make(chan int)}})
	if err == nil || !strings.Contains(err.Error(), "chan int") {
		t.Errorf("the error does not name the cause: %v", err)
	}
}

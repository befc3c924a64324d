package schema

import (
	"context"
	"reflect"
	"testing"

	"github.com/ringfence/ringfence/actor"
)

type (
	tree   map[string][]tree
	forest struct{ Tree tree }
)

func (*forest) Plant(context.Context, forest) error { return nil }

func TestTypeThatContainsItself(t *testing.T) {
	open := func(context.Context, *actor.State) (*forest, error) { return new(forest), nil }
	s := New([]actor.Class{actor.Define("Forest", open)}, "#/")
	ref := s.Of(reflect.TypeFor[forest](), "").Ref
	if got := s.Registry.SchemaFromRef(ref); got == nil || got.Properties["Tree"].Type != "object" {
		t.Errorf("the schema is %+v", got)
	}
}

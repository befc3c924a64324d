package cmd

import (
	"context"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/stock"
)

type ownMap struct{}

func (*ownMap) Wait(context.Context) error { return nil }

// A program made with Main has the stock classes. If it has a class of the same name, that one is
// used.
func TestStockClasses(t *testing.T) {
	own := actor.Define("Map", func(context.Context, *actor.State) (*ownMap, error) {
		return &ownMap{}, nil
	})
	have := map[string]actor.Class{}
	for _, c := range (App{Classes: []actor.Class{own}}).classes() {
		if _, twice := have[c.Name()]; twice {
			t.Errorf("%s is there twice", c.Name())
		}
		have[c.Name()] = c
	}
	for _, c := range stock.Classes() {
		if _, ok := have[c.Name()]; !ok {
			t.Errorf("%s is missing", c.Name())
		}
	}
	if _, ok := hosting.ClassOf(have["Map"]).Method("Wait"); !ok {
		t.Error("the user's class is not the one")
	}
}

func TestInternalStockHidesOnlyStockClasses(t *testing.T) {
	own := actor.Define("Map", func(context.Context, *actor.State) (*ownMap, error) {
		return &ownMap{}, nil
	})
	internal := map[string]bool{}
	for _, c := range (App{Classes: []actor.Class{own}, InternalStock: true}).classes() {
		internal[c.Name()] = hosting.ClassOf(c).Internal("")
	}

	for _, c := range stock.Classes() {
		if got := internal[c.Name()]; got != (c.Name() != "Map") {
			t.Errorf("%s is internal: %v", c.Name(), got)
		}
	}
}

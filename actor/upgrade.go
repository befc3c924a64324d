package actor

import (
	"context"
	"fmt"
	"math"
)

// StateVersion says that objects of the class store their state in version n, a positive number.
// Raise it when older code could not work with what the class stores from now on. Each object is
// upgraded when its next event begins:
//
//	var stock = actor.Define("Stock", NewStock, actor.StateVersion(2, upgradeStock))
//
//	func upgradeStock(ctx context.Context, s *actor.State, from int) error {
//		if from < 1 { … }
//		if from < 2 { … }
//		return nil
//	}
//
// upgrade runs before the constructor. from is the version that is stored, or 0 for an object that
// has stored something without a version. upgrade runs as a transaction (see
// [Storage.Transaction]), and its writes are in one batch with those of the event. If it fails,
// nothing is stored, the event fails with [ErrConstructor], and the next event tries again. If
// upgrade writes more than half of what a batch may hold, its writes are stored first, so that the
// event has room. Objects that have stored nothing need no upgrade. upgrade may be nil if the new
// code can read the older state.
//
// Code with a lower version, or none, never runs an object with a newer one: calls fail with
// [ErrNewerState], and alarms wait. So going back to older code does not bring the older state
// back.
//
// The version is stored with the object's first write and removed by [Storage.DeleteAll].
func StateVersion(n int, upgrade func(ctx context.Context, s *State, from int) error) ClassOption {
	return func(o *classOptions) {
		o.StateVersion = n
		o.Upgrade = &upgrade
	}
}

// checkStateVersion validates the StateVersion option.
func checkStateVersion(o *classOptions, class string) error {
	if o.Upgrade != nil && (o.StateVersion <= 0 || o.StateVersion > math.MaxInt32) {
		return fmt.Errorf("class %s: StateVersion(%d): want a positive number below 2³¹", class,
			o.StateVersion)
	}
	return nil
}

package bench

import (
	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/bench/internal/classes"
)

// Classes returns the classes that `ringfence bench` calls. Package cmd adds them to every binary.
func Classes() []actor.Class { return classes.All() }

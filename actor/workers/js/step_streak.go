package js

import "runtime/metrics"

const (
	streakSteps = 16       // more than an ordinary request takes
	maxStacks   = 16 << 20 // bytes, of all goroutines in the process
)

// streak tells whether an instance has its isolate to itself. Such an instance runs its steps on
// its own goroutine, because handing each one over and back would wake two threads for nothing.
//
// That goroutine then keeps a large stack while it waits, as thousands of open streams or long
// polls would. So a streak counts only while all stacks together are small.
type streak struct {
	instance, steps int
	isAlone         bool
}

// add counts a step of an instance, and reports whether it runs on the instance's goroutine.
func (s *streak) add(instance int) (isAlone bool) {
	if instance != s.instance {
		*s = streak{instance: instance}
	}

	s.steps++
	if s.steps%streakSteps == 0 {
		s.isAlone = readStackBytes() < maxStacks
	}
	return s.isAlone
}

func readStackBytes() uint64 {
	sample := []metrics.Sample{{Name: "/memory/classes/heap/stacks:bytes"}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}

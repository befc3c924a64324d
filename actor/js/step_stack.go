package js

// Deep recursion grows a goroutine's stack to megabytes, and Go takes many collections to shrink
// it. Each open connection or waiting event would keep such a stack. So after a deep step, the next
// deepSteps of the isolate run on goroutines that end with them. Other code does not pay for that.
const deepSteps = 10_000

// noteDepth must be called after a step, with the lock held.
func (iso *isolate) noteDepth() {
	if iso.vm.TakeDeep() {
		iso.deep.Store(deepSteps)
	} else if iso.deep.Load() > 0 {
		iso.deep.Add(-1)
	}
}

// runInIsolate calls isolate.run, on a goroutine of its own if the step may be deep.
func (s *step) runInIsolate(c callback, w *wait) error {
	if s.in.iso.deep.Load() == 0 {
		return s.in.iso.run(s, c, w)
	}
	done := make(chan error)
	go func() { done <- s.in.iso.run(s, c, w) }()
	return <-done
}

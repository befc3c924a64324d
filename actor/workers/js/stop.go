package js

import "slices"

// StopWorker ends all events of a Worker whose data is about to be deleted, and drops its metrics.
// A request or a timer that continued would write that data again.
func (rt *Runtime) StopWorker(name string) {
	rt.traffic.Forget(name)

	rt.mu.Lock()
	defer rt.mu.Unlock()
	for _, v := range rt.versions {
		if hostOf(v.Program).Worker != name {
			continue
		}
		for _, iso := range slices.Clone(v.isolates) {
			iso.discard()
		}
	}
}

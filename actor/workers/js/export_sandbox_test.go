package js

// MaxReady is how many children wait for code.
const MaxReady = maxReady

// CountReady returns how many children are ready, and whether no more are on their way.
func (rt *Runtime) CountReady() (n int, isSettled bool) {
	rt.mu.Lock()
	defer rt.mu.Unlock()
	return len(rt.sandboxes.ready), !rt.sandboxes.isFilling
}

package js

// LimitLoaded sets the number of places for the children of loaded code.
func (rt *Runtime) LimitLoaded(places int) {
	rt.mu.Lock()
	defer rt.mu.Unlock()
	rt.loaders.places = places
}

// DropReady closes the children that wait for code, until the next Keep.
func (rt *Runtime) DropReady() {
	rt.mu.Lock()
	defer rt.mu.Unlock()
	rt.noteLoaders(nil)
}

// HasNoReady reports whether no child waits for code, and none is being started for that.
func (rt *Runtime) HasNoReady() bool {
	rt.mu.Lock()
	defer rt.mu.Unlock()
	return len(rt.sandboxes.ready) == 0 && !rt.sandboxes.isFilling
}

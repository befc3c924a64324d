package traits

// Traits are settings of a class. Most classes have none, so the methods accept nil.
type Traits struct {
	// OwnVersion says that an object stores its state version itself: see seam.Run.
	OwnVersion bool
	// Twins maps a method to an older one with the same effect, whose rules of access it follows.
	// Otherwise it would open what a program has closed before the method existed.
	Twins map[string]string
	// IsFlow says that flow.Define has made the class.
	IsFlow bool
	// ConcurrentSteps is the argument of flow.ConcurrentSteps, or nil.
	ConcurrentSteps *int
	// Replay is set for every flow. The command "runs check" calls it.
	Replay Replayer
}

// StepLimit returns ConcurrentSteps, and whether it is set.
func (t *Traits) StepLimit() (n int, set bool) {
	if t == nil || t.ConcurrentSteps == nil {
		return 0, false
	}
	return *t.ConcurrentSteps, true
}

// OwnsVersion reports whether OwnVersion is set.
func (t *Traits) OwnsVersion() bool { return t != nil && t.OwnVersion }

// GuardedAs returns the name under which Internal and Authorize know a method.
func (t *Traits) GuardedAs(method string) string {
	if t != nil && t.Twins[method] != "" {
		return t.Twins[method]
	}
	return method
}

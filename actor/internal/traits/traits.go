package traits

import "slices"

// Traits are settings of a class. Most classes have none, so the methods accept nil.
type Traits struct {
	// OwnVersion says that an object stores its state version itself: see seam.Run.
	OwnVersion bool
	// Twins maps a method to an older one with the same effect, whose rules of access it follows.
	// Otherwise it would open what a program has closed before the method existed.
	Twins map[string]string
	// NotForGateways are internal methods that no gateway may call, even without naming a user.
	// The others stay open to it, because its Workers call stores, and a program its own classes.
	NotForGateways []string
	// IsFlow says that the class's objects are the runs of a flow or a workflow.
	IsFlow bool
	// Serves reports whether the class also serves a name that the host was not given. It must not
	// block. It may be nil, and only one class of a host may have it.
	Serves func(class string) bool
	// ConcurrentSteps is the argument of flow.ConcurrentSteps, or nil.
	ConcurrentSteps *int
	// Index is the class's derived index, or nil.
	Index *Index
	// Replay is set for every flow. The command "runs check" calls it.
	Replay Replayer
	// Uncallable are the exported methods that take a context, but not as their first parameter.
	Uncallable []string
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

// RefusesGateways reports whether a method is one of NotForGateways.
func (t *Traits) RefusesGateways(method string) bool {
	return t != nil && slices.Contains(t.NotForGateways, method)
}

// Index is an index whose entries follow from one key of each object's storage. Objects set their
// entries themselves, and the host corrects those that stored objects lack. A stored
// value may be behind, so Find derives it anew. Only objects and operators may read the index.
type Index struct {
	Name, Key string
	// Derive returns the entry for a value of Key. by is empty if there is none.
	Derive func(stored []byte) (by string, value []byte)
	// MarkHeld returns the value that readers get while the object is held. It is never stored.
	MarkHeld func(value []byte, isCopy bool) []byte
}

// DerivedIndex returns Index.
func (t *Traits) DerivedIndex() *Index {
	if t == nil {
		return nil
	}
	return t.Index
}

// GuardsIndex reports whether name is that of Index.
func (t *Traits) GuardsIndex(name string) bool {
	return t.DerivedIndex() != nil && t.Index.Name == name
}

package program

// Workers is a Source that finds Workers by name.
type Workers interface {
	// ForWorker returns the Program for one call of a service binding, or nil if the Worker is not
	// deployed. In a split, equal version keys get the same Program, and an empty key gets a random
	// one. It does not block.
	ForWorker(name, versionKey string) *Program
}

// Addresses is a Source in which a Worker may have no address.
type Addresses interface {
	// IsPrivate reports whether a class belongs to such a Worker. It does not block.
	IsPrivate(class string) bool
}

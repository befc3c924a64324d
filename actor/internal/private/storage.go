package private

// Value is the underlying type of actor.Value. A conversion opens it, because a [Slot] would move
// each value to the heap.
type Value struct {
	raw  []byte
	from *Reads // nil unless an object has read it
	key  string
}

// NewValue returns a Value that shares raw.
func NewValue(raw []byte) Value { return Value{raw: raw} }

// Bytes returns the encoded value, which must not be modified.
func (v Value) Bytes() []byte { return v.raw }

// ReportTo makes Decode report to r, as a read of key.
func (v *Value) ReportTo(r *Reads, key string) { v.from, v.key = r, key }

// Decode decodes the value into the variable that into points to.
func (v Value) Decode(into any) error { return v.from.Decode(v.key, v.raw, into) }

// PutOptions is what an actor.PutOption sets.
type PutOptions struct {
	Unconfirmed bool
}

// Savepoint marks a position in an event's writes. Each actor.Tx has one. A host implements it,
// safe for concurrent use.
type Savepoint interface {
	// Open reports whether the savepoint was neither committed nor rolled back.
	Open() bool
	// Commit closes the savepoint and keeps the writes made since. It does nothing and returns
	// false if the savepoint is not open, or if one inside it is.
	Commit() bool
	// Rollback closes the savepoint and undoes the writes made since. If savepoints inside it are
	// open, it closes them too if inner is set, and otherwise does nothing and returns false.
	Rollback(inner bool) bool
}

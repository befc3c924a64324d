package private

// Slot is a field that is hidden from applications, but open to the packages below actor. A type
// embeds its Slot under an unexported alias. That promotes the Slot's methods, which only [Get] and
// [Open] can call, so the compiler checks both the holder and the content.
type Slot[T any] struct{ content T }

func (s Slot[T]) slotContent() T   { return s.content }
func (s *Slot[T]) slotAddress() *T { return &s.content }

// Fill returns a Slot with a content.
func Fill[T any](content T) Slot[T] { return Slot[T]{content} }

// Content is Get for the package that embeds the Slot. It needs no call through an interface.
func Content[T any](s Slot[T]) T { return s.content }

// Holder is a type that embeds a Slot, or a pointer to one.
type Holder[T any] interface{ slotContent() T }

// Get returns the content of a holder's Slot.
func Get[T any](holder Holder[T]) T { return holder.slotContent() }

// Open returns the address of the content of a holder's Slot, in order to set it.
func Open[T any](holder interface{ slotAddress() *T }) *T { return holder.slotAddress() }

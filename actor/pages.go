package actor

import "context"

// PageBackend is a second key space of an object's storage, for packages that store files as pages,
// such as actor/sqlite. Storage does not list it, and [Storage.DeleteAll] removes it.
//
// The rules of [Backend] apply. Writes join the event's batch, and transactions roll them back.
type PageBackend interface {
	// Page returns the value under a key. The caller must not change it. The host caches only
	// values with a key of one byte, because readers of pages have a cache of their own.
	Page(ctx context.Context, key string) (raw []byte, ok bool, err error)
	// WritePages adds writes to the event's batch: all of them, or none if it fails. A zero Value
	// removes the key. No key is empty or appears twice. The values' bytes belong to the host from
	// then on.
	WritePages(ctx context.Context, entries []Entry) error
	// OnDrop registers fn to run on its own goroutine after the activation is dropped for any
	// reason. A cancelled event may still be running at that time.
	OnDrop(fn func())
}

// Pages returns the pages of an object. It returns nil if the host has none. For packages that keep
// files in storage.
func Pages(s *State) PageBackend {
	b, _ := s.storage.b.(PageBackend)
	return b
}

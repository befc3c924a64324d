package deferral

import "context"

// Transaction is the SQLite transaction that a database begins at PRAGMA defer_foreign_keys, or
// when a statement violates a DEFERRED key. Until then, its methods have nothing to do.
//
// Its changes are not yet in the event's batch. So Commit must come before the event submits
// anything or gives up its turn. Otherwise a reply could report a write that is never stored.
type Transaction interface {
	// Commit checks the keys, and adds the changes to the batch. If it fails, they are gone, and the
	// caller must drop the other writes that belong with them.
	Commit(ctx context.Context) error
	// Enter comes before a transaction of the storage. It reports whether it has set a savepoint.
	Enter(ctx context.Context) (saved bool)
	// Leave comes after that transaction. Unless keep is set, it undoes the changes since Enter.
	Leave(ctx context.Context, saved, keep bool)
	// DeleteAll calls remove, which deletes the stored database, and then drops the changes.
	DeleteAll(remove func() error) error
}

// Enable lets a *sqlite.DB begin such transactions. Package sqlite sets it.
var Enable func(db any) Transaction

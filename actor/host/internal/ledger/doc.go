// Package ledger has the records of calls with idempotency keys, and decides which to forget.
package ledger

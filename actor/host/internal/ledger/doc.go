// Package ledger has the records of calls with idempotency keys, and decides how long they stay.
//
// An object's newest 1,024 keys have full records, whatever their age, so a wrong clock cannot
// remove them. A key that they push out is shortened to a hash, which only the disk holds, and
// which a sweep removes when its time has passed: see [work.Hashed].
package ledger

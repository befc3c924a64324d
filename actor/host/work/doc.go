// Package work decides what an object stores for its schedules, its expiry, its index entries and
// its older idempotency keys. Each decision reads the object's records, and returns writes for the
// caller's batch. So transactions, the fence and backups treat these records as they treat data.
//
// What falls due has an entry in the index of alarms, so one alarm.Schedule serves all of it. An
// object has one entry for all its schedules, and one for its expiry. An entry that is too early
// does no harm, because the records are read again. A missing entry would lose the work.
//
// The package is pure. All times are in milliseconds since the epoch.
//
// Not for applications.
package work

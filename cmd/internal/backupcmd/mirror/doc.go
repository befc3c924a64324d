// Package mirror keeps the objects of a backup in one SQLite file. The manual is
// cmd/docs/mirror.md.
//
// A round has two steps. First a [follow.Follower] brings the state, a Pebble database beside the
// file, to a restore point. Each batch also notes what it has touched. Then one transaction
// replaces the rows of those objects in the file. The notes go afterwards, so a crash only repeats
// work. Within an object, it skips the tables whose pages are the same (fingerprint.go), and
// writes only the rows that differ (rows.go). Facets have tables of their own (facets.go).
//
// The state remembers the restore point of the file to which its notes apply. If the file has
// another, because either was removed or replaced, all objects are copied.
package mirror

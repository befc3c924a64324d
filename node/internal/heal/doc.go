// Package heal has a damaged node rebuild its data directory from the others.
//
// The database can be replaced only while it opens. So Approve runs in store.Open, and a node that
// learns of damage while it runs starts again. Either asks the other members first, and package
// verdict judges their answers. A node that may not rebuild goes on with what it has, leaves its
// shards to others, and asks again.
package heal

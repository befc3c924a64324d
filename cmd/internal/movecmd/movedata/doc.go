// Package movedata compares the items of a move, and turns the pages of an object or a database
// into what a cluster stores.
//
// The digests of the old home come from its pages, and those of the cluster from its SQLite files.
// So a comparison also notices a mistake in the building of such a file.
package movedata

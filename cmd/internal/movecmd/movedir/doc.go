// Package movedir is the directory that `move download` fills and `move upload` reads.
//
// The SQLite file move.db has the records, in one table of JSON values. Its transactions let either
// command be killed at any point, and its lock keeps a second one out. Large bodies are files in
// the folder move-bodies. Their names are hashes, so no name from the old home becomes a path.
//
// This is a data format: add fields only.
package movedir

// Package convert turns data from elsewhere into the lines of an export: a SQLite file, or a dump
// of objects, which cmd/docs/formats.md describes.
//
// It converts all input into a temporary file before the import begins. So a bad file changes
// nothing, and nodes need to know neither format. Equal input gives equal lines, which makes the
// import safe to repeat.
package convert

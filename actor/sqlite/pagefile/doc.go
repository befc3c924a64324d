// Package pagefile keeps a file in the pages of an object's storage. It is written for SQLite's
// database files and knows their header, but no SQL and no engine.
//
// # Stored form
//
// A file has pages of 4,096 bytes, numbered from 1. It is stored under these keys:
//
//	0                  the head
//	number (4 bytes) 0 a page as it was when it was last written whole
//	number (4 bytes) 1 the difference of the page from that
//	1                  for each schema step, 4 bytes of its SHA-256; zeros if it is not known
//	stage (4) number (4) a staged page, whole. It hides the page's other keys
//
// Numbers are big endian. The head has, in this order: the form, 1 byte; the number of pages, 4
// bytes; bytes 24 to 43 of the file, in which SQLite counts its changes and those of the schema;
// the stage, if there is one; the difference of page 1. A page that is missing is all zeros.
//
// The form is 1, plus 2 if times are stored as SQLite writes them, plus 4 if there is a stage.
// The stage has three numbers of 4 bytes: its name, the last page that is folded, and the last page
// of which anything may be stored.
//
// A difference is a list of runs of bytes: how many bytes are equal before the run, the run's
// length, and the run. Both numbers are unsigned varints.
//
// Not for applications.
package pagefile

// Package rewrite changes SQL that workerd's build of SQLite accepts, and the driver's build does
// not. It is pure.
package rewrite

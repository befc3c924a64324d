// Package rewrite changes SQL that workerd's build of SQLite accepts, and the driver's build does
// not. It also finds what a statement compares its parameters with. It is pure.
package rewrite

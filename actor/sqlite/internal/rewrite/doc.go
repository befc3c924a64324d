// Package rewrite changes SQL so that the driver's build of SQLite gives the results of workerd's
// build. It is pure.
package rewrite

// Package d1 has the class of D1 databases, and the client side of its files and migrations.
//
// A database is one object with an SQL database. A batch is one call and one transaction. A file is
// a [sqlite.Script], which its client feeds in parts and then commits. The script lives only in the
// activation, so an interrupted file leaves nothing, and its client begins again.
//
// Not for applications.
package d1

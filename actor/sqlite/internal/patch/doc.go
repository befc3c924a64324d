// Package patch changes what the driver has no setting for. It makes a connection behave like
// workerd's build of SQLite, where the driver's build would silently give another result, and it
// resets the counters of a connection that is to serve another database.
//
// The driver is WebAssembly translated to Go. Each connection has its own table of function
// pointers, in which this package wraps two functions. It also relies on a few fields of SQLite's
// structures, so it tries the patches on an empty database before their first use.
package patch

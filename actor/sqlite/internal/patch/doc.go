// Package patch makes a connection behave like workerd's build of SQLite, where the driver's build
// would silently give another result and has no setting.
//
// The driver is WebAssembly translated to Go. Each connection has its own table of function
// pointers, in which this package wraps two functions. It also relies on a few fields of SQLite's
// structures, so it tries the patches on an empty database before their first use.
package patch

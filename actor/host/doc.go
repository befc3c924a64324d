// Package host runs the objects of the shards that a node owns. [Host] runs the classes' code,
// talks to the lease and answers callers. For each shard, package tenure decides which event runs
// next and which reply may leave. Package alarm decides which alarm is next. README.md follows a
// call through them.
//
// Not for applications.
package host

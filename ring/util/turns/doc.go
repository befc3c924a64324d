// Package turns decides whose turn it is when several keys want the same resource: classes,
// senders, groups on a link. Keys that wait get equal shares of a cost, such as bytes or time. A
// cheap turn passes an expensive one, no key starves, and an idle key saves no credit.
//
// This is self-clocked fair queueing. The package is pure and deterministic. Its types are not safe
// for concurrent use, and their zero values are empty.
//
// Not for applications.
package turns

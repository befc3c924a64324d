// Package tail keeps records of events for people who watch a node. No event ever waits for them.
//
// Without readers, a [Hub] costs one atomic load per event, and keeps only errors and slow events.
// With readers, the host makes a record only if one of them may take it: see [Hub.Interest].
//
// A Hub also has the history of errors, which outlasts the process. A gateway has no Hub, and
// sends its records to a node through an [Outbox].
//
// Not for applications.
package tail

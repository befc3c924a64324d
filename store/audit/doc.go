// Package audit checks whether the system has kept its guarantee. It does the work of "ringfence
// verify": it checks the histories that the replicas of a group have recorded, compares them with
// each other, and compares the copies of the group's state key by key. It neither reads files nor
// asks nodes; its callers do that.
//
// Not for applications.
package audit

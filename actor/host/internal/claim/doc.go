// Package claim decides how the large events of a node share the free space of the disks. It is
// pure. Times are those of a monotonic clock.
package claim

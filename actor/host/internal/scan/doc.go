// Package scan lists keys through layers of writes, at a cost that follows the result and not the
// writes. It is pure.
//
// An event's writes lie over the object's unapplied ones, and those over the shard's state. A
// [View] merges one [Layer] into the keys below it, a [Window] at a time. Each layer remembers its
// [Gaps], so that a loop that lists and deletes does not pass its earlier deletions in every round.
package scan

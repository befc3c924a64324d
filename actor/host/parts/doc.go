// Package parts commits an event that has written more than one entry of the log can carry. It is
// pure: it plans batches, and the host or the simulation submits them.
//
//  1. [Stage.Store]: the event's keys and pages are stored as parts, where no reader looks.
//     So are its messages, if they are many.
//  2. [Stage.Commit]: the event's ordinary batch has its ranges, its alarm, its schedules, its
//     receipt, and the record that the parts count. From here on the event has happened.
//  3. [Stage.Fold]: each batch applies one part, and removes it.
//  4. [Stage.Finish]: the last batch removes the record.
//
// No event of the object may begin between 2 and 4: it would see half of the writes, and a later
// part would overwrite its own. So whoever finds the record folds first, and a new owner removes
// the parts that have none. Readers that cannot wait use [View].
//
// The event of a nested activation uses a stage of its root, so that tools find it with the object.
// Only its [Author] must wait for the fold. But a tree has one record, so its folds take turns.
//
// # Stored form
//
// The name of a part is that of its stage, 8 bytes, and the short form of its last key. Its value
// has its writes as [shard.AppendWrite] encodes them, sorted, with short keys. The short form of a
// key is 0 and the name in the storage, 1 and the name of a page, 2 and the place of a message,
// or 3 and a name in the record [shard.MetaNested]. No key is in two parts, and a part with
// messages has nothing else. The record has [shard.FoldPrefix], the name of the stage, and what the
// author's key adds to the object's.
//
// Not for applications.
package parts

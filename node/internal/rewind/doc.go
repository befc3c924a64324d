// Package rewind puts objects back to a moment of the backup. It runs on their owners.
//
// A rewind has four steps:
//
//  1. It copies the object's writes from the backup into a temporary file. The object still runs.
//  2. It closes the object with a record, and waits until its events have ended.
//  3. It waits for a moment, the undo. No event runs any more, so the undo has every write that the
//     object has acknowledged.
//  4. It adds the undo to the record, deletes the object, writes the last value of each key in
//     the file, and opens the object.
//
// Until step 4, a failure opens the object as it was. After that there is only the way forward: the
// owner keeps trying, and a new owner finishes what the record says.
//
// Step 2 uses the sender's ticket, so a rewind happens at most once. The ticket lives while its
// sender keeps asking. The batch that opens the object stores the result with the ticket's receipt,
// where any later owner finds it.
//
// # A class
//
// The rewind of a class takes the same steps for many objects, with one undo. Its record in the
// vault, the job, takes the place of the ticket. The sender's requests drive it from any node:
//
//  1. Each shard's owner selects its objects, and copies them in one pass over the backup.
//  2. When all have done so, they close and settle the objects.
//  3. The node takes the undo, and swaps it into the job. This is the decision.
//  4. The owners write and open their objects. A new owner finds the job in their records.
//
// Until the decision, an owner that fails or no longer hears of the sender swaps an error into the
// job instead, and all open their objects as they were. Commands with the same selection share
// a job. Once decided, it stays until each of them or a repetition has reported its end, so a
// repeated command finds it, and begins no second one.
package rewind

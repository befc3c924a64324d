// Package rewind puts single objects back to a moment of the backup. It runs on their owners.
//
// A rewind has four steps:
//
//  1. It copies the object's writes from the backup into a temporary file. The object still runs.
//  2. It closes the object with a record, and waits until its events have ended.
//  3. It waits for a moment, the undo. No event runs any more, so the undo has every write that the
//     object has acknowledged.
//  4. It adds the undo to the record, deletes the object, replays the file, and opens the object.
//
// Until step 4, a failure opens the object as it was. After that there is only the way forward: the
// owner keeps trying, and a new owner finishes what the record says.
//
// Step 2 uses the sender's ticket, so a rewind happens at most once. The ticket lives while its
// sender keeps asking. The batch that opens the object stores the result with the ticket's receipt,
// where any later owner finds it.
package rewind

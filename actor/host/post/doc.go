// Package post decides about messages (actor.State.Send). An [Office] is the senders' side for one
// shard under one token: which message leaves next. [Receipts] are the receiver's side: whether a
// message has run.
//
// The package is pure. All times are in milliseconds since the epoch.
//
// These rules make each message take effect once and in order, whatever is lost or repeated:
//
//  1. A message gets its number when its batch is submitted. So a shard's numbers only grow, also
//     from one owner to the next.
//  2. It leaves when that batch is applied. Otherwise it could have an effect without its cause.
//  3. A line, the messages of one sender to one receiver, has one delivery under way. That may be a
//     bundle of several. Each of them runs only if the receipt of the one before it is submitted.
//  4. The receipt is in the receiver's last batch, and its answer passes the output gate.
//  5. A delivery names the shard's last waiting message for this receiver before it. All numbers in
//     between are done. So the receiver stores spans of numbers, with a gap only where a message
//     still waits, and answers a repetition as done however late it comes.
//
// Not for applications.
package post

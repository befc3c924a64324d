// Package subscription decides what a gateway and the owner of an object tell each other about the
// object's WebSockets. It has no clock, lock, goroutine or I/O. [Gateway] is the gateway's side,
// [Owner] is the owner's.
//
// A gateway has one subscription to each object whose sockets it holds. Socket events travel as
// ordinary calls of reserved methods (see [MethodOpen]). The object's messages travel as parts of
// the subscription, on a separate connection. Parts are numbered without gaps, even from one owner
// to the next. The owner keeps each part until the gateway confirms it.
//
// These rules hold even if messages are lost or repeated, or processes die:
//
//  1. A gateway applies every part once, and in order.
//  2. After a planned hand-over, the next owner continues without a gap, and no socket is resumed.
//  3. If parts may be lost, the gateway is told so before any later part. It then calls
//     [MethodResumed] for each socket before the socket's next message.
//  4. Once an owner has told an object that the sockets of a silent gateway are closed, no message
//     reaches them any more: the gateway closes them when it comes back.
//  5. Once an object has closed a socket, no event but [MethodClosed] runs for it, at this owner or
//     a later one. A close is lost only as a message is: with its owner, and under rule 3. A class
//     in JavaScript is the exception: see [Gateway.Lingers].
//  6. When an object expires, or an operator removes or replaces its data, its subscriptions end,
//     and no event runs for their sockets.
//
// Not for applications.
package subscription

// Package results bounds the memory of the results that a node has not sent yet.
//
// Nobody knows the size of a result before its code has run. So a [Room] remembers each method's
// recent sizes, and lets a call compute only while a result of that size would fit. The other calls
// of a burst wait, where they cost almost nothing. A result that is unexpectedly large and finds no
// room is dropped, which fails its own call and no other.
//
// Results of up to [Small] bytes bypass the room. They never wait, and are never dropped.
package results

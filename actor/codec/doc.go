// Package codec converts Go values to and from msgpack and JSON. It defines the format of stored
// values, arguments and results, so the bytes that it writes must never change.
//
// Not for applications: they use actor.Marshal, actor.Unmarshal and actor.Raw.
package codec

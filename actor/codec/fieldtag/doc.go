// Package fieldtag reads the json and msgpack tags of struct fields.
//
// Not for applications.
package fieldtag

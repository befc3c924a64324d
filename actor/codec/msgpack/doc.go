// Package msgpack reads, skips, validates and writes the primitives of msgpack:
// https://github.com/msgpack/msgpack/blob/master/spec.md. It has the module's only parser of
// msgpack headers, and trusts no length that a header declares.
//
// Not for applications.
package msgpack

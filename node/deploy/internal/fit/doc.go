// Package fit decides what a cluster gets of an upload: the upload as it is, a reduced one with
// warnings, or a refusal. That depends on the Workers that it has, and on what its members provide:
// Node.js, a server for AI, and a relay for email.
//
// The package is pure. Package plan then applies the result to the table, at the table's owner.
package fit

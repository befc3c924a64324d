// Package script plays the scripts in testdata. It is for tests of pure state machines.
//
// A script has commands and, below each one, the output of the package under test. So a reviewer
// can read a protocol like a conversation, and a change of behaviour shows in the diff.
//
// Not for applications.
package script

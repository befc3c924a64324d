// Package docs has the pages on writing classes, and tests that run their code.
//
// Not for applications.
package docs

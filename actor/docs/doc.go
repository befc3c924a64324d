// Package docs has the pages on writing classes. Its tests run the code that the pages show.
//
// Not for applications.
package docs

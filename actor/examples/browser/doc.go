// Package browser lets tests drive the examples in Chromium.
//
// Not for applications.
package browser

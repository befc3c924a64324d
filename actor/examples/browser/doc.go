// Package browser lets tests drive the examples in Chromium.
package browser

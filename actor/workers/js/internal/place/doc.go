// Package place decides which isolate gets an instance, when an isolate is too full, and which
// instance is to blame if it breaks. It is pure.
package place

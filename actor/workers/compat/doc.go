// Package compat derives workerd's compatibility flags from the date and flags of a Wrangler file,
// and knows which of them the runtime honours. It is pure.
//
// Not for applications.
package compat

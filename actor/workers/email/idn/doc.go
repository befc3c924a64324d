// Package idn gives each international domain name one form, so that email addresses compare equal.
//
// Not for applications.
package idn

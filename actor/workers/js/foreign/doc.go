// Package foreign gives data from another runtime the form in which package js stores it.
//
// Not for applications.
package foreign

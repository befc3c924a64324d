// Package dev builds the program of a directory, runs it, and notices when its files change. The
// command `dev` is made of it.
//
// Not for applications.
package dev

// Package hook is the seam between the command line and package cmd/workers. Only a program that
// imports that package links the JavaScript engine and the bundler.
package hook

// Package demo is the demonstration behind `ringfence demo`. It runs a cluster of several processes
// on one machine and shows what it survives.
//
// Not for applications.
package demo

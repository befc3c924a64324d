// Package coding decides which responses a web port compresses, and with which content coding. It
// is pure.
package coding

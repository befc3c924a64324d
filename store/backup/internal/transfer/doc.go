// Package transfer is how a bucket tells its caller that a request moves bytes, and that an error
// may pass.
package transfer

// Package s3test is an S3 server on loopback that fails on demand, and counts its requests. It is
// for Ringfence's own tests. Not for applications.
package s3test

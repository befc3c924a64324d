// Package ops has the requests that operators send to a cluster, and a client for them. Package
// admin answers them. Not for applications.
//
// All tools use [Client], so that there is one policy for retries, and so that no retry changes an
// object twice.
package ops

// Package inbox stands in for the relay and the mail server during development. It shows each
// message of a Worker and sends none, and it delivers the messages that a developer posts.
package inbox

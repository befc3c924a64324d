// Package mail speaks to the operator's mail servers. A [Relay] sends the messages of Workers by
// SMTP, and a [Server] takes messages for them by LMTP. Neither has a queue: the mail servers keep
// messages, and try again.
package mail

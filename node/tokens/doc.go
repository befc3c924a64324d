// Package tokens keeps the list of a cluster's tokens and revoked certificates.
//
// A token buys a certificate for an hour, which names it. So mutual TLS and package access stay the
// only way to decide what a peer may do. The cluster stores only a hash of each token, in one value
// of the vault; its secret never leaves the command that made it, except to enrol.
//
// [List] has the rules, and is pure. Each node with --tls has a [Service], which reads the list
// once a second, and closes the connections that it no longer admits. A node that has not read it
// for a minute refuses all tokens, because it would miss a revocation. Certificates that were
// issued by hand keep working then, so root on a server keeps its access.
//
// Not for applications.
package tokens

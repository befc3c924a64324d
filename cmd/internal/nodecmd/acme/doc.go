// Package acme gets and renews the certificates of a web port, from a CA such as Let's Encrypt.
//
// Each process with --acme has a [Manager]. They share one record for each name in the cluster's
// vault. Whoever finds that a record is due takes the name's lock, orders, and writes the result:
// a certificate, or the reason why there is none. The others read it. Visitors cause no first
// order, and at most one retry in half an hour.
//
// certmagic keeps the account, talks to the CA, and lets any process answer a challenge. Its own
// management of certificates is not used. That writes a key and its certificate separately, so a
// killed node could leave a pair that does not match. It also holds the lock while it backs off,
// so nothing could retry when DNS has moved.
package acme

// Package secure encrypts connections with TLS 1.3 and authenticates both ends.
//
// A directory has three files, with the names that Kubernetes secrets use: ca.crt with one or more
// authorities, tls.crt and tls.key. They are read again when they change. Each certificate names
// its owner: spiffe://CLUSTER/ROLE/NAME. Both ends check the authority, the cluster and the role of
// the other one. They do not check host names, so a node may have any address. An optional
// file, roles.txt, gives roles to certificates with other names. With the authority's key, ca.key, a
// process issues and renews its own certificate.
//
// An [AccessToken] buys a short-lived certificate from a node that has the authority's key. A
// [Login] keeps that in memory, in place of a directory.
//
// The certificates for browsers and the operators' token are files that are watched in the same
// way. Files that cannot be used never replace good ones; a [State] and the log say why.
//
// Not for applications.
package secure

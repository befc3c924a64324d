// Package peercred checks which user owns the other end of a connection within this machine, as
// PostgreSQL's peer authentication does. An address is no identity: every user can send from
// 127.0.0.1.
//
// It trusts the user of this process and root, who can read the process's files anyway. Only Linux
// names a socket's owner. Where [Supported] returns an error, every check passes, so a caller that
// needs them must ask first.
//
// Not for applications.
package peercred

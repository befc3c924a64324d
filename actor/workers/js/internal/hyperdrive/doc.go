// Package hyperdrive reads the connection string of a Hyperdrive binding, and secures the
// connections to its database. There is no pool and no cache.
//
// Programs that are written for Hyperdrive do no TLS, and many pass only the host, the port, the
// user and the password to their driver. So if the string asks for TLS, the binding shows a made-up
// host, and the runtime secures each connection to that host before the driver speaks.
package hyperdrive

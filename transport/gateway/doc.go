// Package gateway keeps a process subscribed to the objects whose WebSockets it holds, and sends
// them the sockets' events. It drives the machine of package subscription; package web has the
// WebSockets themselves.
//
// Not for applications.
package gateway

// Package multihome chooses the address that a node advertises on a machine with several private
// networks, such as a container that is also attached to the network of a reverse proxy.
package multihome

//go:build !linux

package peercred

import (
	"errors"
	"net/netip"
)

var errNotLinux = errors.New("only Linux names the user of a connection")

func probe() error                                { return errNotLinux }
func findTCP(_, _ netip.AddrPort) (socket, error) { return socket{}, errNotLinux }
func findUDP(_, _ netip.AddrPort) (socket, error) { return socket{}, errNotLinux }
func isUnmapped(uint32) bool                      { return false }

//go:build !linux

package ports

import "net/netip"

func publish(netip.AddrPort) (withdraw func()) { return func() {} }

func isPublished(netip.AddrPort) bool { return false }

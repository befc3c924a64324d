package main

import (
	"net"
	"testing"
)

func TestOnlyLoopback(t *testing.T) {
	lo, down, up := net.Interface{Flags: net.FlagUp | net.FlagLoopback}, net.Interface{},
		net.Interface{Flags: net.FlagUp}
	if !onlyLoopback([]net.Interface{lo, down}) || onlyLoopback([]net.Interface{lo, up}) {
		t.Error("Restate must start if and only if it can reach nothing but loopback")
	}
}

package origin

import (
	"net/http"
	"net/netip"
)

// workerHeader marks the requests of Workers. Its name must contain "Forwarded": that makes
// showsProxy true. Proxies pass it on, while they may replace the standard headers.
const workerHeader = "Ringfence-Forwarded"

// MarkWorker marks a request that a Worker sends. Call it after the Worker has set its headers.
//
// A Worker's request is never local. It leaves from a node's machine, but a visitor may have chosen
// its URL, and would otherwise be an admin. Every request gets the mark, because any address may be
// that of a proxy on this machine. The mark only takes rights away, so it needs no secret.
func MarkWorker(h http.Header) { h.Set(workerHeader, "worker") }

// FromWorker reports whether a request has the mark of MarkWorker.
func FromWorker(r *http.Request) bool { return r.Header[workerHeader] != nil }

// dummyAddr is the address that RFC 7600 reserves for a sender that has none.
var dummyAddr = netip.MustParseAddr("192.0.0.8")

// HideLoopback returns r, or a copy with another RemoteAddr if a Worker has sent it over loopback.
// Applications trust loopback too, as their operator or their proxy. Other addresses stay, or any
// visitor could hide behind the mark.
func HideLoopback(r *http.Request) *http.Request {
	if !FromWorker(r) {
		return r
	}
	at, err := netip.ParseAddrPort(r.RemoteAddr)
	if err != nil || !at.Addr().IsLoopback() {
		return r
	}
	copied := *r
	copied.RemoteAddr = netip.AddrPortFrom(dummyAddr, at.Port()).String()
	return &copied
}

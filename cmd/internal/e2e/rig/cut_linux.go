package rig

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
)

// Blackhole makes the host's packets to an address vanish, by sending them to an unused MAC
// address. Unlike with [Rules.Out], even a sender of UDP gets no error.
func (h Host) Blackhole(t *testing.T, ip string) {
	t.Helper()
	h.Shell(t, "ip neigh replace "+ip+" lladdr 02:00:00:00:00:01 nud permanent dev "+h.Device)
}

// Reconnect undoes Blackhole, if it was called.
func (h Host) Reconnect(t *testing.T, ip string) {
	t.Helper()
	h.Shell(t, "ip neigh flush to "+ip+" nud permanent")
}

// Rules describe what a host's firewall drops. The zero value drops nothing.
type Rules struct {
	In, Out []string // drop packets from and to these addresses
	UDPOnly bool
	Refuse  bool    // reset incoming TCP connections instead of dropping their packets
	Open    bool    // drop only the TCP connections with In that are open now, in both directions
	Loss    float64 // the fraction of all incoming packets to drop
}

// marks distinguishes connections: after each change of rules, new ones get another mark.
var marks atomic.Int32

// Filter replaces the rules of the host's firewall in one transaction.
func (h Host) Filter(t *testing.T, r Rules) {
	t.Helper()
	mark := marks.Add(1)
	h.Shell(t, "nft -f - <<'END'", "table inet rig {}", "delete table inet rig", "table inet rig {",
		r.chain("input", "ip saddr", r.In, mark), r.chain("output", "ip daddr", r.Out, mark),
		"}", "END")
}

func (r Rules) chain(hook, field string, ips []string, mark int32) string {
	var b strings.Builder
	fmt.Fprintf(&b, "chain %s { type filter hook %[1]s priority 0; policy accept;\n", hook)

	switch {
	case r.Open:
		fmt.Fprintf(&b, "tcp flags & (syn | ack) == syn ct mark set %d\n", mark)
		fmt.Fprintf(&b, "%s { %s } meta l4proto tcp ct mark != %d drop\n", field,
			strings.Join(r.In, ", "), mark)
	case len(ips) > 0:
		fmt.Fprintf(&b, "%s { %s } ", field, strings.Join(ips, ", "))
		if r.UDPOnly {
			b.WriteString("meta l4proto udp ")
		}
		if r.Refuse && hook == "input" {
			b.WriteString("meta l4proto tcp reject with tcp reset\n")
		} else {
			b.WriteString("drop\n")
		}
	}

	if r.Loss > 0 && hook == "input" {
		fmt.Fprintf(&b, "meta iifname != lo numgen random mod 100000 < %d drop\n", int(r.Loss*100_000))
	}
	return b.String() + "}"
}

// LimitSending limits the host's outgoing bandwidth to a rate such as 100mbit. It fails if the
// kernel lacks tbf.
func (h Host) LimitSending(rate string) error {
	return h.Run("tc qdisc add dev " + h.Device + " root tbf rate " + rate + " burst 64k limit 256k")
}

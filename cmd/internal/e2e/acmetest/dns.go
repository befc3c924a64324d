package acmetest

import (
	"net"
	"strings"
	"sync"
	"testing"

	"github.com/miekg/dns"
)

// DNS is the server that the CA asks. It has only IPv4 addresses, and speaks only TCP.
type DNS struct {
	Addr string

	mu    sync.Mutex
	names map[string]string
}

func startDNS(t testing.TB, ip string) *DNS {
	ln, err := net.Listen("tcp", net.JoinHostPort(ip, "0"))
	check(t, err)
	d := &DNS{Addr: ln.Addr().String(), names: map[string]string{}}
	s := &dns.Server{Listener: ln, Handler: dns.HandlerFunc(d.answer)}
	go func() { _ = s.ActivateAndServe() }() // it ends when ln is closed
	t.Cleanup(func() { ln.Close() })
	return d
}

// Point gives a name an address, or takes it away if ip is "". The name * stands for all others.
func (d *DNS) Point(name, ip string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.names[name] = ip
}

func (d *DNS) answer(w dns.ResponseWriter, q *dns.Msg) {
	r := new(dns.Msg).SetReply(q)
	for _, asked := range q.Question {
		d.mu.Lock()
		ip, known := d.names[strings.ToLower(strings.TrimSuffix(asked.Name, "."))]
		if !known {
			ip = d.names["*"]
		}
		d.mu.Unlock()
		if ip != "" && asked.Qtype == dns.TypeA {
			r.Answer = append(r.Answer, &dns.A{A: net.ParseIP(ip),
				Hdr: dns.RR_Header{Name: asked.Name, Rrtype: dns.TypeA, Class: dns.ClassINET}})
		}
	}
	_ = w.WriteMsg(r) // the CA reports a missing answer
}

package js

import (
	"context"
	"encoding/binary"
	"errors"
	"net"
	"testing"

	"golang.org/x/net/dns/dnsmessage"

	"github.com/ringfence/ringfence/actor/workers/egress"
)

// answerLookup answers one DNS query with the addresses from 127.0.0.40 down to 127.0.0.1.
func answerLookup(c net.Conn) {
	defer c.Close()
	var m dnsmessage.Message
	query := make([]byte, 512)
	if n, err := c.Read(query); err != nil || m.Unpack(query[2:n]) != nil {
		return
	}
	m.Response, m.Authoritative = true, true
	for q, i := m.Questions[0], byte(40); q.Type == dnsmessage.TypeA && i > 0; i-- {
		m.Answers = append(m.Answers, dnsmessage.Resource{
			Header: dnsmessage.ResourceHeader{Name: q.Name, Class: q.Class},
			Body:   &dnsmessage.AResource{A: [4]byte{127, 0, 0, i}}})
	}
	if b, err := m.Pack(); err == nil {
		_, _ = c.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(b))), b...))
	}
}

func TestHostIsRefusedOnlyIfAllItsAddressesAre(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	_, port, _ := net.SplitHostPort(ln.Addr().String())
	resolver := &net.Resolver{PreferGo: true,
		Dial: func(context.Context, string, string) (net.Conn, error) {
			client, server := net.Pipe()
			go answerLookup(server)
			return client, nil
		}}
	dial := func(flag string) error {
		rules, err := egress.Parse([]string{flag})
		if err != nil {
			t.Fatal(err)
		}
		c, err := fetchDialer{rules, resolver}.dialAllowed(t.Context(), "tcp", "shop.test.:"+port)
		if err == nil {
			c.Close()
		}
		return err
	}
	if err := dial("public"); !errors.As(err, new(refusedAddress)) {
		t.Errorf("no address is allowed: got %v", err)
	}
	if err := dial("127.0.0.1"); err != nil {
		t.Errorf("the last address is allowed: got %v", err)
	}
	ln.Close()
	if err := dial("127.0.0.1"); errors.As(err, new(refusedAddress)) {
		t.Errorf("the allowed server is down: got %v", err)
	}
}

// JavaScript refuses the method first, so no test of a Worker reaches this check.
func TestHostOpensNoTunnel(t *testing.T) {
	if _, err := outgoing("CONNECT", "http://shop.test/", "", nil, nil); err == nil {
		t.Error("CONNECT is accepted")
	}
}

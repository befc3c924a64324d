package js

import (
	"context"
	"errors"
	"net"
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor/workers/egress"
	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

// lookUpTime bounds a lookup of node:dns.
const lookUpTime = 10 * time.Second

// lookUpHost is the operation below node:dns. It passes the output gate as a socket does, because a
// name can carry data.
func (s *step) lookUpHost(a engine.Args) (any, error) {
	op, err := s.begin(a)
	if err != nil {
		return nil, err
	}

	rules, name := s.in.iso.rt.cfg.FetchAllow, a.Text(1)
	s.sendTCP(op, func() (any, error) { return findAllowedAddresses(rules, name) })
	return nil, nil
}

// findAllowedAddresses leaves out the addresses that a Worker cannot reach. Otherwise it could map
// the private network through the machine's resolver.
func findAllowedAddresses(rules *egress.Rules, name string) ([]any, error) {
	if rules.AllowsNothing() {
		return nil, errors.New("cannot look up " + name + ": --fetch-allow is none")
	}

	ctx, cancel := context.WithTimeout(context.Background(), lookUpTime)
	defer cancel()
	found, _ := net.DefaultResolver.LookupNetIP(ctx, "ip", name) // the error names the resolver

	var allowed []any
	for _, a := range found {
		text := any(a.Unmap().String())
		if rules.AllowsSomePort(a) && !slices.Contains(allowed, text) {
			allowed = append(allowed, text)
		}
	}
	if len(allowed) == 0 {
		return nil, &net.DNSError{Name: name, Err: "no such host, or --fetch-allow excludes it"}
	}
	return allowed, nil
}

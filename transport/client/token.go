package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/secure"
)

// useToken makes a new client secure its connections with Options.Token, if it has one.
func (c *Client) useToken() error {
	if c.opts.Token == "" {
		return nil
	}
	t, err := secure.ParseAccessToken(c.opts.Token)
	if err == nil && c.opts.TLS != "" {
		err = errors.New("it excludes Options.TLS: set one of the two")
	}
	if err != nil {
		return fmt.Errorf("client: Options.Token: %w", err)
	}
	c.seeds = []string{t.Addr}
	c.login = secure.NewLogin(t, c.listEnrolAddrs, c.opts.Net)
	c.security = c.login
	return nil
}

// listEnrolAddrs returns the seeds, and then the members: a client may outlive all of its seeds.
func (c *Client) listEnrolAddrs() []string {
	addrs := slices.Clone(c.seeds)
	if t := c.table.Load().get(); t != nil {
		for _, addr := range t.addrs {
			if !slices.Contains(addrs, addr) {
				addrs = append(addrs, addr)
			}
		}
	}
	return addrs
}

// enrol gets the first certificate of a client with a token. Like Dial, it waits for the cluster.
func (c *Client) enrol(ctx context.Context) (first error) {
	for round := minRound; c.login != nil; round = min(2*round, maxRound) {
		err := c.login.Refresh(ctx)
		if err == nil {
			break
		}
		if first == nil || ctx.Err() == nil { // an attempt that was cut short says only that
			first = fmt.Errorf("client: cannot log in: %w", err)
		}
		if !transport.Transient(err) || sleep.For(ctx, round) != nil {
			return first
		}
	}
	return nil
}

// TokenInfo describes the token of a client.
type TokenInfo struct {
	Name, Role string
	Workers    []string  // of a deployer
	Expires    time.Time // zero: never
}

// DescribeToken returns what the cluster has said about Options.Token. ok is false without one, and
// before the client has connected.
func (c *Client) DescribeToken() (_ TokenInfo, ok bool) {
	if c.login == nil || c.login.Last() == nil {
		return TokenInfo{}, false
	}
	e := c.login.Last()
	return TokenInfo{e.Name, e.Role, slices.Clone(e.Workers), e.Expires}, true
}

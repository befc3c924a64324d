package node

import (
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"

	"github.com/ringfence/ringfence/node/wiring"
)

const adviceOnOpenPort = "without TLS, anyone who reaches it could read and change all data; " +
	"run `ringfence cert init NAME` once, copy its folder certs to each machine, and start all " +
	"nodes with --tls certs or RINGFENCE_TLS=certs; on a network that you trust, or to upgrade a " +
	"cluster without TLS node by node, pass --insecure or set " + wiring.InsecureEnv + "=1"

// fillInsecure reads InsecureEnv.
func (c *Config) fillInsecure() error {
	text := strings.TrimSpace(os.Getenv(wiring.InsecureEnv))
	if text == "" {
		return nil
	}

	on, err := strconv.ParseBool(text)
	if err != nil {
		return errors.New(wiring.InsecureEnv + "=" + text + ": want 1 or 0")
	}
	c.Insecure = c.Insecure || on
	return nil
}

// checkClosed refuses a plain port that other machines can reach. Gossip counts too, because it
// decides who may join.
func (c *Config) checkClosed() error {
	if c.Insecure || c.wired().Machine != nil {
		return nil
	}

	for _, port := range [][2]string{{"--listen", c.Listen}, {"--gossip", c.Gossip}} {
		// An address that cannot be resolved cannot be opened either, with a better error.
		if at, err := net.ResolveTCPAddr("tcp", port[1]); err == nil && !at.IP.IsLoopback() {
			return fmt.Errorf("cannot open %s %s to other machines: %s", port[0], port[1],
				adviceOnOpenPort)
		}
	}
	return nil
}

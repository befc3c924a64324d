package nodecmd

import (
	"net/netip"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/internal/shell"
)

// proxiesFlag is --trusted-proxies.
type proxiesFlag struct {
	list   []string
	ranges []netip.Prefix // set by check
}

func (f *proxiesFlag) add(c *cobra.Command) {
	c.Flags().StringArrayVar(&f.list, "trusted-proxies", nil,
		"with --workers: `ranges` of the proxies that may set X-Forwarded-For and CF-* headers")
}

func (f *proxiesFlag) check(c *cobra.Command) error {
	if len(f.list) == 0 {
		return nil
	}
	for _, entry := range entrySeparator.Split(strings.TrimSpace(strings.Join(f.list, ",")), -1) {
		p, _ := netip.ParsePrefix(entry)
		if a, err := netip.ParseAddr(entry); err == nil {
			p = netip.PrefixFrom(a, a.BitLen())
		}
		if p.Addr().Is4In6() {
			p = netip.PrefixFrom(p.Addr().Unmap(), p.Bits()-96)
		}
		switch {
		case p.Bits() == 0:
			return shell.Usagef(c,
				"--trusted-proxies: %s would let every visitor choose an address; "+
					"list only your proxies", entry)
		case !p.IsValid() || p.IsSingleIP() && p.Addr().IsUnspecified():
			return shell.Usagef(c,
				"--trusted-proxies: %.60q is not a proxy's IP address or range; "+
					"write it like 127.0.0.1,10.0.5.0/24", entry)
		}
		f.ranges = append(f.ranges, p)
	}
	return nil
}

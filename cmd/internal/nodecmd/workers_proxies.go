package nodecmd

import (
	"net/netip"
	"regexp"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/internal/shell"
)

// ProxiesFlag is --trusted-proxies and --proxy-headers.
type ProxiesFlag struct {
	list   []string
	ranges []netip.Prefix // set by Check

	headerList []string
	headers    []string // set by Check
}

func (f *ProxiesFlag) Add(c *cobra.Command) {
	c.Flags().StringArrayVar(&f.list, "trusted-proxies", nil,
		"`ranges` of the proxies that may tell Workers a visitor's address and scheme")
	c.Flags().StringArrayVar(&f.headerList, "proxy-headers", nil,
		"`names` of the CF-* headers that trusted proxies may set for Workers (default: none)")
}

// Args returns the flags for a node of up or dev.
func (f *ProxiesFlag) Args() (args []string) {
	for _, entry := range f.list {
		args = append(args, "--trusted-proxies", entry)
	}
	for _, entry := range f.headerList {
		args = append(args, "--proxy-headers", entry)
	}
	return args
}

func (f *ProxiesFlag) Check(c *cobra.Command) error {
	if err := f.checkHeaders(c); err != nil {
		return err
	}

	if len(f.list) == 0 {
		return nil
	}
	for _, entry := range entrySeparator.Split(strings.TrimSpace(strings.Join(f.list, ",")), -1) {
		p := parseRange(entry)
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

// parseRange reads an IP address or a range. The result is invalid if entry is neither.
func parseRange(entry string) netip.Prefix {
	p, _ := netip.ParsePrefix(entry)
	if a, err := netip.ParseAddr(entry); err == nil {
		p = netip.PrefixFrom(a, a.BitLen())
	}
	if p.Addr().Is4In6() {
		p = netip.PrefixFrom(p.Addr().Unmap(), p.Bits()-96)
	}
	return p
}

var headerName = regexp.MustCompile(`^[A-Za-z0-9][\w-]*$`)

func (f *ProxiesFlag) checkHeaders(c *cobra.Command) error {
	if !c.Flags().Changed("proxy-headers") {
		return nil
	}

	names := entrySeparator.Split(strings.TrimSpace(strings.Join(f.headerList, ",")), -1)
	for _, name := range names {
		if !headerName.MatchString(name) {
			return shell.Usagef(c, "--proxy-headers: %.60q is not the name of a header; "+
				"write none, or a list like CF-IPCountry,CF-Ray", name)
		}
		if !strings.EqualFold(name, "none") {
			f.headers = append(f.headers, name)
		}
	}

	switch {
	case len(f.headers) == 0:
	case len(f.headers) < len(names):
		return shell.Usagef(c, "--proxy-headers: none excludes other names")
	case len(f.list) == 0:
		return shell.Usagef(c, "--proxy-headers with names needs --trusted-proxies")
	}
	return nil
}

package nodecmd

import (
	"cmp"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/transport/web/origin"
)

// WebFlags are the flags of commands that serve the port for applications.
type WebFlags struct {
	addr     string
	Open     bool
	Bench    bool
	loopback bool // also set by `up`, not only by a flag
	insecure bool // the node's --insecure
	Origins  []string
	secure   string // directory of --web-tls
	tls      string // directory of --tls, for connections to nodes
	https    httpsFlags
}

func (f *WebFlags) add(c *cobra.Command, addr string) {
	usage := "`address` of the web port: calls over HTTP at /v1/, and the application's pages"
	if addr == "" {
		usage += " (default: off)"
	}
	c.Flags().StringVar(&f.addr, "web", addr, usage)
	c.Flags().BoolVar(&f.Open, "web-open", false, "let anyone who can reach --web call objects")
	c.Flags().BoolVar(&f.Bench, "web-bench", false,
		"also serve the benchmark classes on --web")
	c.Flags().StringVar(&f.secure, "web-tls", "",
		"`directory` with tls.crt and tls.key, to serve HTTPS on --web")
	f.https.add(c)
	f.AddOrigins(c)
}

func (f *WebFlags) AddOrigins(c *cobra.Command) {
	c.Flags().StringSliceVar(&f.Origins, "web-origin", nil,
		"`URLs` of other web sites whose pages may call objects and use /v1/admin/, such as "+
			"https://shop.example.com")
}

func (f *WebFlags) check(c *cobra.Command) error {
	if f.addr == "" && (f.Open || f.secure != "") {
		return shell.Usagef(c, "--web-open and --web-tls need --web")
	}
	if f.addr == "" && f.Bench {
		return shell.Usagef(c, "--web-bench needs --web")
	}
	return cmp.Or(f.https.check(c, f), f.CheckOrigins(c))
}

func (f *WebFlags) CheckOrigins(c *cobra.Command) error {
	if _, err := origin.New(f.Origins); err != nil {
		return shell.Usagef(c, "--web-origin: %v", err)
	}
	return nil
}

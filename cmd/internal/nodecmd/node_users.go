package nodecmd

import (
	"fmt"

	"github.com/ringfence/ringfence/node"
	"github.com/ringfence/ringfence/node/wiring"
)

// checkLocalUsers refuses a node without a token on a system that cannot tell its users apart,
// where all of them would be admins. unsupported is the result of peercred.Supported.
func checkLocalUsers(cfg *node.Config, unsupported error) error {
	isClosed := cfg.TLS != "" && cfg.HTTP == ""
	if unsupported == nil || cfg.Insecure || cfg.AdminToken != "" || isClosed {
		return nil
	}

	remedy := "pass --admin-token-file"
	if cfg.TLS == "" {
		remedy += " and --tls"
	}
	return fmt.Errorf("cannot keep other users of this machine out: %w; %s, or if you trust them, "+
		"pass --insecure or set %s=1", unsupported, remedy, wiring.InsecureEnv)
}

package nodecmd

import (
	"context"
	"os"
	"path/filepath"
	"strings"

	"github.com/ringfence/ringfence/cmd/internal/nodecmd/address"
	"github.com/ringfence/ringfence/node"
)

// ChosenAddressFile is beside the operators' token. It has the value of --advertise-listen if setup
// has chosen that, and not the user.
const ChosenAddressFile = "address"

// followAddress chooses the node's address again if the server has lost the one that setup chose.
func followAddress(ctx context.Context, cfg *node.Config) {
	if cfg.AdminTokenFile == "" || cfg.AdvertiseListen == "" {
		return
	}
	b, err := os.ReadFile(filepath.Join(filepath.Dir(cfg.AdminTokenFile), ChosenAddressFile))
	if err != nil || strings.TrimSpace(string(b)) != cfg.AdvertiseListen {
		return
	}

	old := cfg.AdvertiseListen
	cfg.AdvertiseListen = address.Follow(ctx, old, cfg.Join, cfg.ConsoleHost)
	if cfg.AdvertiseListen != old {
		cfg.Logger.Warn("the server has another address than at its setup", "component", "node",
			"was", old, "is", cfg.AdvertiseListen, "advice", "check the DNS records")
	}
}

package nodecmd

import (
	"fmt"
	"log/slog"
	"net/netip"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/internal/workers/geoip"
	"github.com/ringfence/ringfence/transport/web/location"
)

// geoipFlag is --geoip.
type geoipFlag struct {
	paths []string
	files []*geoip.File // set by check
}

func (f *geoipFlag) add(c *cobra.Command) {
	c.Flags().StringArrayVar(&f.paths, "geoip", nil, "with --workers: a `file` in MaxMind's format "+
		"(.mmdb), for the location in request.cf; may be repeated")
}

// check reads the files. A node must not start without one, because a Worker that bars some
// countries would then admit all.
func (f *geoipFlag) check() error {
	f.files = nil
	for _, path := range f.paths {
		file, err := geoip.Open(path)
		if err != nil {
			return fmt.Errorf("cannot use --geoip: %w", err)
		}
		f.files = append(f.files, file)
	}
	return nil
}

// locator returns nil without the flag.
func (f *geoipFlag) locator(log *slog.Logger) func(netip.Addr) location.Location {
	if len(f.files) == 0 {
		return nil
	}
	return geoip.Locator(f.files, log)
}

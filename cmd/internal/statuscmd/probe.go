package statuscmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/transport/web/origin"
)

const (
	probeTime  = 10 * time.Second // /healthz may take half of it
	probeBytes = 4 << 10
)

// NewProbe asks a node's /readyz or /healthz. It is for container images that have no other
// program to do so.
func NewProbe(a *shell.App) *cobra.Command {
	return &cobra.Command{
		Use:    "probe URL",
		Short:  "Check that a URL, such as http://127.0.0.1:7422/readyz, returns status 200",
		Args:   shell.Exactly(1),
		Hidden: true,
		RunE: func(c *cobra.Command, args []string) error {
			ctx, cancel := context.WithTimeout(c.Context(), probeTime)
			defer cancel()
			r, err := http.NewRequestWithContext(ctx, http.MethodGet, args[0], nil)
			if err != nil {
				return shell.Usagef(c, "%v", err)
			}
			resp, err := probe(r)
			if err != nil {
				return err
			}
			defer resp.Body.Close()
			b, err := io.ReadAll(io.LimitReader(resp.Body, probeBytes))
			text := strings.TrimSpace(string(b))
			if resp.StatusCode != http.StatusOK {
				return fmt.Errorf("%s: %s", resp.Status, text)
			}
			_, printErr := fmt.Fprintln(a.Out, text)
			return errors.Join(err, printErr)
		},
	}
}

// probe sends r. On this machine, one command works with and without --http-tls: an image's health
// check is written before anybody knows the flags.
func probe(r *http.Request) (*http.Response, error) {
	if !origin.IsLocal(r.URL.Hostname()) {
		return http.DefaultClient.Do(r)
	}
	resp, err := shell.AnyCertificate().Do(r)
	if err != nil || resp.StatusCode != http.StatusBadRequest || r.URL.Scheme != "http" {
		return resp, err
	}
	again := r.Clone(r.Context()) // a port with TLS answers plain requests with 400
	again.URL.Scheme = "https"
	if encrypted, err := shell.AnyCertificate().Do(again); err == nil {
		_ = resp.Body.Close()
		return encrypted, nil
	}
	return resp, nil
}

package clustertest

import (
	"context"
	"log/slog"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/benchcmd"
	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	"github.com/ringfence/ringfence/node"
	"github.com/ringfence/ringfence/ring/util/freeport"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/transport/client"
)

// TestCommandsReachAPortWithTLS: the health check of the Dockerfile and `bench` work with
// --http-tls, though the certificate does not name the address.
func TestCommandsReachAPortWithTLS(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	dir := newCertificates(t, "shop").issue("node", "n1")
	port, err := freeport.Run(3)
	if err != nil {
		t.Fatal(err)
	}
	listen, http := local.Addr(port), local.Addr(port+2)
	n, err := node.New(node.Config{Data: t.TempDir(), Listen: listen, HTTP: http, HTTPTLS: dir,
		Shards: 1, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- n.Run(ctx) }()
	defer func() { stop(); <-ended }()
	select {
	case <-n.Serving():
	case err := <-ended:
		ended <- err
		t.Fatal(err)
	}
	for _, scheme := range []string{"http://", "https://"} {
		cmdtest.Run(t, "probe", scheme+http+"/healthz").Want(t, 0)
		cmdtest.Run(t, "probe", scheme+http+"/nothing").Want(t, shell.ExitError, "404")
	}
	if o := cmdtest.Run(t, "status", "--json", "--server", listen); !strings.Contains(o.Stdout,
		`"http_url": "https://`+http+`"`) {
		t.Errorf("status: %s%s", o.Stdout, o.Stderr)
	}
	cl, err := client.Dial(ctx, []string{listen}, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	if m, err := benchcmd.ReadMetrics(ctx, cl, listen); err != nil || len(m) == 0 {
		t.Errorf("bench reads %d metrics: %v", len(m), err)
	}
}

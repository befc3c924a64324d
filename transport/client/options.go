package client

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"time"

	"github.com/ringfence/ringfence/ring"
)

// Options of a client. The zero value of a field means its default.
type Options struct {
	// Timeout applies to a call, or a Dial, whose context has no deadline. Default 30 s.
	Timeout time.Duration
	// MaxInflight limits the unanswered calls on one connection. A call beyond it fails at once
	// with actor.ErrOverloaded and did not run. Default 16,384.
	MaxInflight int
	// MaxCalls limits the incomplete calls of the whole client, including those that wait to be
	// sent. Default 65,536.
	MaxCalls int
	// MaxPerRef limits the incomplete calls of one Ref. Default 1,024.
	MaxPerRef int
	// ConnsPerNode is the number of connections to each node. Refs are spread over them. Default 1.
	ConnsPerNode int
	// DialTimeout bounds one attempt to connect to a node. Default 2 s. Calls wait that long only
	// if there is no other node to ask; otherwise they go to the next node after 250 ms.
	DialTimeout time.Duration
	// KeepAlive is how long a connection with unanswered calls may be silent before the client
	// pings the node. If the node stays silent for the same time again, it is dead, cut off or
	// frozen, and the client closes the connection. Calls in flight there may have run; unsent and
	// new calls go to other nodes. A node whose objects are slow still answers pings.
	//
	// The client waits longer while large calls are on their way: one second for each MiB. It waits
	// twice as long in all if the node's machine acknowledges what was sent, because then the
	// process is short of processor time, or hangs. Default 500 ms; raise it if a round trip may
	// take a second.
	KeepAlive time.Duration
	// Cluster, if not zero, is the only cluster whose seeds are accepted. A client never mixes
	// clusters in any case.
	Cluster ring.ClusterID
	// TLS is a directory as "ringfence cert issue" or "ringfence cert init" writes it. The
	// client then connects only to nodes of the same cluster that have such certificates, and
	// encrypts all connections. It reads the files again when they change. By default nothing is
	// encrypted, which nodes with --tls refuse.
	TLS string
	// Token is a token from "ringfence token create", in place of TLS. The client exchanges it for
	// short-lived certificates at its seeds. Without seeds, Dial uses the address in the token.
	Token string
	// Logger gets connection events at debug level and new rings at info level. It gets a warning
	// every hour while the certificate is about to expire, or new files cannot be used. By default,
	// nothing is logged.
	Logger *slog.Logger
	// Net, if set, replaces TCP for connecting.
	Net func(ctx context.Context, addr string) (net.Conn, error)

	//lint:ignore U1000 inner.OptionsOf reaches it through a promoted method
	optionsSlot
}

func (o *Options) withDefaults() (Options, error) {
	var d Options
	if o != nil {
		d = *o
	}
	for _, f := range []struct {
		name  string
		value *int
		def   int
	}{
		{"MaxInflight", &d.MaxInflight, 16_384},
		{"MaxCalls", &d.MaxCalls, 65_536},
		{"MaxPerRef", &d.MaxPerRef, 1_024},
		{"ConnsPerNode", &d.ConnsPerNode, 1},
	} {
		if *f.value < 0 {
			return d, fmt.Errorf(
				"client: Options.%s is %d: want a positive number, or 0 for the default %d", f.name,
				*f.value, f.def,
			)
		}
		if *f.value == 0 {
			*f.value = f.def
		}
	}
	for _, f := range []struct {
		name  string
		value *time.Duration
		def   time.Duration
	}{
		{"Timeout", &d.Timeout, 30 * time.Second},
		{"DialTimeout", &d.DialTimeout, 2 * time.Second},
		{"KeepAlive", &d.KeepAlive, 500 * time.Millisecond},
	} {
		if *f.value < 0 {
			return d, fmt.Errorf(
				"client: Options.%s is %v: "+
					"want a positive duration, or 0 for the default %v", f.name,
				*f.value, f.def,
			)
		}
		if *f.value == 0 {
			*f.value = f.def
		}
	}
	if d.Logger == nil {
		d.Logger = slog.New(slog.DiscardHandler)
	}
	return d, nil
}

package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"
	"time"

	"github.com/ringfence/ringfence/transport/client"
)

// Options of a demonstration.
type Options struct {
	Out, Log io.Writer // the claims, and the output of the nodes
	JSON     bool      // print each claim as a JSON object
	Keep     bool      // keep the nodes' directory
	Level    string    // level of the nodes' logs

	Bound *syscall.SysProcAttr // if not nil, the attributes of each node's process
	Dial  func(ctx context.Context, servers []string) (*client.Client, error)
}

// longest bounds the time of the whole demonstration.
const longest = 3 * time.Minute

// grace is how long the nodes may take to stop. They all stop at once, so there is no node left to
// which they could hand over shards.
const grace = 3 * time.Second

// Run runs the whole demonstration. It returns an error at the first claim that does not hold.
func Run(ctx context.Context, o Options) error {
	s := &story{Options: &o, out: &claims{w: o.Out, json: o.JSON, began: time.Now()}}
	if err := s.prepare(); err != nil {
		return err
	}
	limited, cancel := context.WithTimeout(ctx, longest)
	defer cancel()
	err := s.run(limited)
	if ctx.Err() != nil {
		err = errors.New("the demonstration was interrupted")
	}
	hurry, cancel := context.WithTimeout(context.Background(), grace)
	defer cancel()
	err = errors.Join(err, s.cluster.Stop(hurry))
	if o.Keep {
		fmt.Fprintf(o.Log, "the nodes' data is in %s\n", s.cluster.Dir)
		return err
	}
	return errors.Join(err, os.RemoveAll(s.cluster.Dir))
}

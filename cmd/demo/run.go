package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"syscall"
	"time"

	"github.com/ringfence/ringfence/node"
	"github.com/ringfence/ringfence/transport/client"
)

// Options of a demonstration. The functions connect it to the cluster as the command line does.
type Options struct {
	Out, Log io.Writer // the claims, and the output of the nodes
	JSON     bool      // print each claim as a JSON object
	Keep     bool      // keep the nodes' directory
	Level    string    // level of the nodes' logs

	Bound *syscall.SysProcAttr // attributes of each node's process
	Bind  func(*exec.Cmd)      // if not nil, makes a node's process end when this one ends
	Dial  func(ctx context.Context, servers []string) (*client.Client, error)
	// Deprecated: Ask is not called.
	Ask func(ctx context.Context, cl *client.Client, servers []string, name string,
		body []byte) ([]byte, error)
	Serving func(ctx context.Context, number int, listen string, nodes int) (*node.Status, error)
}

// longest bounds the time of the whole demonstration.
const longest = 3 * time.Minute

// Run runs the whole demonstration. It returns an error at the first claim that does not hold.
func Run(ctx context.Context, o Options) error {
	nodes, err := newCluster(&o)
	if err != nil {
		return err
	}
	limited, cancel := context.WithTimeout(ctx, longest)
	defer cancel()
	s := &story{Options: &o, nodes: nodes, out: &claims{w: o.Out, json: o.JSON, began: time.Now()}}
	err = s.tell(limited)
	if ctx.Err() != nil {
		err = errors.New("the demonstration was interrupted")
	}
	err = errors.Join(err, nodes.stop(o.Keep))
	if o.Keep {
		fmt.Fprintf(o.Log, "the nodes' data is in %s\n", nodes.dir)
	}
	return err
}

package setupcmd

import (
	"context"
	"errors"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/ringfence/ringfence/cmd/internal/nodecmd"
	"github.com/ringfence/ringfence/cmd/internal/setupcmd/pods"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/node"
	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/transport/secure"
	"github.com/ringfence/ringfence/transport/tcp"
)

// podCluster names the cluster in certificates whose CA does not, as one that Helm has made.
const podCluster = "ringfence"

// NewPod returns the hidden commands that the Helm chart runs in its containers.
func NewPod(a *shell.App) *cobra.Command {
	c := &cobra.Command{Use: "pod", Short: "Run a part of the Helm chart", Hidden: true}
	c.AddCommand(newPodCertificate(), newPodNode(a), newPodScale(a))
	return c
}

func newPodCertificate() *cobra.Command {
	c := &cobra.Command{
		Use:   "certificate ROLE NAME KEYS OUT",
		Short: "Write a --tls directory that can renew itself, from a mounted CA",
		Args:  shell.Exactly(4),
	}
	lifetime := c.Flags().Duration("lifetime", certificateTime, "how long the certificate is valid")
	c.RunE = func(_ *cobra.Command, args []string) error {
		role, name, keys, out := args[0], args[1], args[2], args[3]
		var id secure.Identity
		id.Role, id.Name = role, name
		err := secure.Issue(keys, out, id, *lifetime)
		if err != nil { // any other cause than a CA without a cluster's name will show again
			id.Cluster = podCluster
			err = secure.Issue(keys, out, id, *lifetime)
		}
		if err != nil || role != tcp.RoleNode {
			return err
		}

		key, err := os.ReadFile(filepath.Join(keys, "ca.key"))
		if err != nil {
			return err
		}
		return writeSecret(filepath.Join(out, "ca.key"), string(key))
	}
	return c
}

// podNode is one start of a node in a pod.
type podNode struct {
	app   *shell.App
	flags *pflag.FlagSet
	name  string
	peers pods.Peers
	state string // a directory that lives as long as the pod
}

func newPodNode(a *shell.App) *cobra.Command {
	c := nodecmd.NewNode(a)
	p := podNode{app: a, flags: c.Flags()}
	c.Flags().StringVar(&p.name, "pod", "", "this pod's `name` in its StatefulSet")
	c.Flags().StringSliceVar(&p.peers.Addrs, "peers", nil, "the --listen `addresses` of all pods")
	c.Flags().IntVar(&p.peers.Founders, "pods", 0, "the `number` of pods")
	c.Flags().StringVar(&p.state, "pod-state", "", "a `directory` that is deleted with the pod")

	runNode := c.RunE
	c.RunE = func(c *cobra.Command, args []string) error {
		ordinal, ok := pods.ParseOrdinal(p.name)
		if !ok || len(p.peers.Addrs) == 0 || p.state == "" || p.given("data") == "" {
			return shell.Usagef(c, "a pod needs --data, --pod NAME-N, --peers, --pods and --pod-state")
		}
		if exists(p.leftFile()) {
			return p.stayOut(c.Context())
		}

		defaults := map[string]string{"return-after-leave": "true"}
		if err := setDefaults(p.flags, defaults); err != nil {
			return err
		}
		if ordinal == 0 {
			if err := p.foundIfFirst(c); err != nil {
				return err
			}
		}

		// Only a node that has left ends by itself without an error.
		if err := runNode(c, args); err != nil || c.Context().Err() != nil {
			return err
		}
		if err := writeSecret(p.leftFile(), ""); err != nil {
			return err
		}
		return p.stayOut(c.Context())
	}
	return c
}

func (p *podNode) given(flag string) string { return p.flags.Lookup(flag).Value.String() }

// foundIfFirst founds a cluster as setup does, if no pod has one. All other pods only ever join, so
// a lost volume or a cut network cannot create a second cluster.
func (p *podNode) foundIfFirst(c *cobra.Command) error {
	state, err := store.InspectTarget(p.given("data"), store.Options{})
	if err != nil || state != store.TargetEmpty {
		return err
	}

	p.peers.TLS = p.given("tls")
	if step, err := p.peers.Await(c.Context(), p.app, 0); err != nil || step == pods.Join {
		return err
	}

	log, logErr := p.app.Logger(c)
	shards, shardsErr := p.flags.GetInt("shards")
	replicas, replicasErr := p.flags.GetInt("replicas")
	if err := errors.Join(logErr, shardsErr, replicasErr); err != nil {
		return err
	}
	cfg := node.Config{Data: p.given("data"), TLS: p.given("tls"), Timing: p.given("timing"),
		Shards: shards, Replicas: replicas, Logger: log}

	ctx, cancel := context.WithTimeout(c.Context(), selfTime)
	defer cancel()
	fill := func(context.Context, *node.Node) error { return nil }
	return foundCluster(ctx, cfg, fill, func() error { return nil })
}

package setupcmd

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/internal/setupcmd/pods"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/transport/client"
	"github.com/ringfence/ringfence/transport/secure"
)

const (
	askPodTime = 3 * time.Second
	// refusalTime is how long an obstacle must last before the scaling is refused. It outlasts the
	// restart of a pod, and the 30 s for which Kubernetes' DNS repeats an old answer.
	refusalTime = time.Minute
	scaleTime   = 24 * time.Hour
)

// scaler prepares a cluster for a new size of its StatefulSet. It finds the pods in DNS, and so
// needs no rights in Kubernetes' API.
type scaler struct {
	app     *shell.App
	service string // the headless one, as NAME.NAMESPACE
	size    int

	tls      string
	security *secure.Files // of tls

	// awaited has the node IDs of the pods from Scaling.Leaving, by name, until they have returned.
	// Between the end of its leave and its wait, such a pod looks like any that is down.
	awaited map[string]string
}

func newPodScale(a *shell.App) *cobra.Command {
	s := scaler{app: a, awaited: map[string]string{}}
	c := &cobra.Command{
		Use:   "scale SERVICE.NAMESPACE PODS",
		Short: "Let the nodes leave whose pods a StatefulSet of this size would lack",
		Args:  shell.Exactly(2),
	}
	shell.AddTLS(c, &s.tls)
	c.RunE = func(c *cobra.Command, args []string) error {
		size, err := strconv.ParseUint(args[1], 10, 16)
		if err != nil {
			return shell.Usagef(c, "want a number of pods, not %q", args[1])
		}
		s.service, s.size = args[0], int(size)
		if s.security, err = secure.Open(s.tls, nil); err != nil {
			return fmt.Errorf("--tls: %w", err)
		}

		ctx, cancel := context.WithTimeout(c.Context(), scaleTime)
		defer cancel()
		if err := s.run(ctx); err != nil {
			return fmt.Errorf("cannot upgrade to %s: %w. No pod or volume was deleted",
				shell.Plural(s.size, "pod"), err)
		}
		return nil
	}
	return c
}

// run starts from the cluster's state in each round, so a second run continues an interrupted one.
func (s *scaler) run(ctx context.Context) error {
	said, lastGood := "", time.Now()
	for {
		pending, err := s.advance(ctx)
		text := fmt.Sprintf("waiting for %s to leave or return; if Helm stops waiting, repeat the "+
			"upgrade", strings.Join(pending, ", "))
		switch {
		case err == nil && len(pending) == 0:
			return nil
		case err == nil:
			lastGood = time.Now()
		case time.Since(lastGood) > refusalTime:
			return err
		default:
			text = "trying again: " + err.Error()
		}

		if text != said {
			said = text
			fmt.Fprintln(s.app.Err, text)
		}
		if sleep.For(ctx, time.Second) != nil {
			return errors.New("interrupted; nodes that are leaving continue, so repeat the upgrade")
		}
	}
}

// advance does what the cluster's state asks for, and names the nodes that it waits for.
func (s *scaler) advance(ctx context.Context) ([]string, error) {
	hosts, err := s.findHosts(ctx)
	if err != nil {
		return nil, err
	}
	all := make([]pods.Pod, len(hosts))
	var wg sync.WaitGroup
	for i, host := range hosts {
		wg.Go(func() { all[i] = s.askPod(ctx, host) })
	}
	wg.Wait()

	var servers []string
	for _, p := range all {
		if p.Node != "" {
			servers = append(servers, joinAddr(p.Name, local.BasePort))
		}
	}
	ctx, cancel := context.WithTimeout(ctx, refusalTime/2)
	defer cancel()
	var cluster *ops.Client
	var status *ops.Status // stays nil if no node answers, which PlanScaling judges
	if cl, err := client.Dial(ctx, servers, &client.Options{TLS: s.tls}); err == nil {
		defer cl.Close()
		cluster = ops.At(cl, servers...)
		status, _ = cluster.Status(ctx)
	}

	plan, err := pods.PlanScaling(s.size, all, status)
	for _, host := range plan.Return {
		err = errors.Join(err, requestLeft(ctx, http.MethodDelete, host))
	}
	for _, id := range plan.Leave {
		err = errors.Join(err, cluster.Leave(ctx, id))
	}
	return slices.Concat(plan.Leave, plan.Return, s.await(all, plan.Leaving)), err
}

// await updates s.awaited, and returns its pods' names.
func (s *scaler) await(all, leaving []pods.Pod) []string {
	for _, p := range leaving {
		s.awaited[p.Name] = p.Node
	}
	maps.DeleteFunc(s.awaited, func(name, id string) bool {
		return !slices.ContainsFunc(all, func(p pods.Pod) bool {
			return p.Name == name && !p.HasLeft && (p.Node == "" || p.Node == id)
		})
	})
	return slices.Sorted(maps.Keys(s.awaited))
}

// findHosts returns the DNS names of the pods that have an address.
func (s *scaler) findHosts(ctx context.Context) ([]string, error) {
	// The query must name the cluster's domain. Otherwise one for a Service without pods continues
	// to the DNS outside, whose failure would keep a stopped cluster from starting.
	const known = "kubernetes.default"
	full, err := net.DefaultResolver.LookupCNAME(ctx, known)
	if err != nil {
		return nil, err
	}
	service := s.service + strings.TrimPrefix(full, known)

	_, records, err := net.DefaultResolver.LookupSRV(ctx, "gossip", "tcp", service)
	if e, ok := errors.AsType[*net.DNSError](err); ok && e.IsNotFound {
		return nil, nil
	}

	var hosts []string
	for _, r := range records {
		hosts = append(hosts, r.Target)
	}
	return hosts, err
}

func (s *scaler) askPod(ctx context.Context, host string) pods.Pod {
	name, _, _ := strings.Cut(host, ".")
	ordinal, _ := pods.ParseOrdinal(name) // only the StatefulSet's pods have such records
	p := pods.Pod{Name: host, Ordinal: ordinal}
	if p.HasLeft = requestLeft(ctx, http.MethodGet, host) == nil; p.HasLeft {
		return p
	}

	ctx, cancel := context.WithTimeout(ctx, askPodTime)
	defer cancel()
	peer, err := pods.Greet(ctx, joinAddr(host, local.BasePort), s.security)
	if err == nil && !peer.Cluster.IsZero() {
		p.Node = peer.Node.String()
	}
	return p
}

func requestLeft(ctx context.Context, method, host string) error {
	ctx, cancel := context.WithTimeout(ctx, askPodTime)
	defer cancel()
	url := "http://" + joinAddr(host, local.BasePort+local.HTTPOffset) + leftPath
	r, err := http.NewRequestWithContext(ctx, method, url, nil)
	if err != nil {
		return err
	}
	r.Header.Set("Authorization", "Bearer "+returnToken())

	resp, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(r)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("%s answers %s", url, resp.Status)
	}
	return nil
}

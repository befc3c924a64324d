package demo

import (
	"context"
	"errors"
	"fmt"
	"sort"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/transport/client"
)

// story is one run of the demonstration.
type story struct {
	*Options
	cluster *local.Cluster
	nodes   []*member
	out     *claims
	cl      *client.Client
	load    *callers
}

func (s *story) run(ctx context.Context) error {
	for _, n := range s.nodes[:3] {
		if err := s.start(n); err != nil {
			return err
		}
	}
	if err := s.formed(ctx); err != nil {
		return err
	}
	defer func() { s.cl.Close() }()
	steps := []func(context.Context) error{
		s.routed,
		s.killed,
		s.cutOff,
		s.joined,
		s.left,
		s.counted,
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer func() {
		cancel()
		if s.load != nil {
			s.load.end()
		}
	}()
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (s *story) formed(ctx context.Context) error {
	began := time.Now()
	err := s.whole(ctx, 3)
	if err == nil {
		s.cl, err = s.Dial(ctx, s.cluster.Servers()[:3])
	}
	return s.out.check(1, "three nodes form one cluster", err, "%v", ms(time.Since(began)))
}

// whole waits until every running node sees n nodes up, an owner for every shard, and the same
// epoch.
func (s *story) whole(ctx context.Context, n int) error {
	for {
		epochs := map[uint64]bool{}
		for _, d := range s.nodes {
			if !d.Alive() {
				continue
			}
			st, err := d.WaitServing(ctx, n)
			if err != nil {
				return err
			}
			epochs[st.Epoch] = true
			for _, m := range st.Nodes {
				for _, d := range s.nodes {
					if d.Listen == m.Addr {
						d.id = m.ID
					}
				}
			}
		}
		if len(epochs) == 1 {
			return nil
		}
		if err := sleep.For(ctx, readyPause); err != nil {
			return fmt.Errorf("the nodes still report %d different epochs: %w", len(epochs), err)
		}
	}
}

// readyPause is the time between two polls of the cluster.
const readyPause = 50 * time.Millisecond

// owner asks which node owns an object. It asks all nodes that run and are not cut off, until one
// knows.
func (s *story) owner(ctx context.Context, class, key string,
	not *member) (*member, uint64, error) {
	for {
		where, err := ops.At(s.cl, s.reachable(not)...).Where(ctx, actor.ID{Class: class, Key: key})
		if err == nil {
			for _, n := range s.nodes {
				if n != not && where.Owner.ID != "" && n.Listen == where.Owner.Addr {
					return n, where.Token, nil
				}
			}
		}
		if err := sleep.For(ctx, readyPause); err != nil {
			return nil, 0, fmt.Errorf("cannot find the owner of %s/%s: %w", class, key, err)
		}
	}
}

func (s *story) reachable(not *member) []string {
	var addrs []string
	for _, n := range s.nodes {
		if n != not && n.Alive() {
			addrs = append(addrs, n.Listen)
		}
	}
	return addrs
}

// routed calls several objects and checks that the owner's process answers.
func (s *story) routed(ctx context.Context) error {
	answered := map[*member][]string{}
	var err error
	// IDs of nodes are random, so one node may own the first nine objects.
	for i := 0; (i < 9 || len(answered) < 2 && i < 100) && err == nil; i++ {
		var n *member
		var pid int
		key := fmt.Sprintf("object-%d", i)
		if n, _, err = s.owner(ctx, witnessClass, key, nil); err != nil {
			break
		}
		if pid, err = actor.Call[int](ctx, s.cl.Object(witnessClass, key),
			"Process", nil); err == nil && pid != n.PID() {
			err = fmt.Errorf("%s/%s is owned by node %d (pid %d), and pid %d answered",
				witnessClass, key, n.Number, n.PID(), pid)
		}
		answered[n] = append(answered[n], fmt.Sprint(i))
	}
	if err == nil && len(answered) < 2 {
		err = errors.New("one node answered for a hundred objects")
	}
	var parts []string
	for n, keys := range answered {
		parts = append(parts,
			fmt.Sprintf("node %d answers object-{%s}", n.Number, strings.Join(keys, ",")))
	}
	sort.Strings(parts)
	return s.out.check(1, "a call reaches its object's owner by ID alone", err, "%s",
		strings.Join(parts, ", "))
}

// owned returns the counters that each node owns.
func (s *story) owned(ctx context.Context) (map[*member][]int, error) {
	all := map[*member][]int{}
	for i := range counterCount {
		n, _, err := s.owner(ctx, "Counter", counterKey(i), nil)
		if err != nil {
			return nil, err
		}
		all[n] = append(all[n], i)
	}
	return all, nil
}

// victim returns the node that owns the most counters, ignoring the node passed as not.
func (s *story) victim(ctx context.Context, not *member) (*member, []int, error) {
	all, err := s.owned(ctx)
	if err != nil {
		return nil, nil, err
	}
	var most *member
	for _, n := range s.nodes {
		if n != not && len(all[n]) > 0 && (most == nil || len(all[n]) > len(all[most])) {
			most = n
		}
	}
	if most == nil {
		return nil, nil, errors.New("no other node owns a counter")
	}
	return most, all[most], nil
}

// stepTime bounds each wait of the story.
const stepTime = 45 * time.Second

func (s *story) killed(ctx context.Context) error {
	s.load = &callers{cl: s.cl}
	everything := make([]int, counterCount)
	for i := range everything {
		everything[i] = i
	}
	all := s.load.watch(everything)
	s.load.begin(ctx)
	step, cancel := context.WithTimeout(ctx, stepTime)
	defer cancel()
	if err := s.load.await(step, all); err != nil {
		return s.out.check(2, "callers increment counters", err, "")
	}
	n, counters, err := s.victim(step, nil)
	if err != nil {
		return err
	}
	w := s.load.watch(counters)
	if err = n.kill(); err == nil {
		err = s.load.await(step, w)
	}
	if err := s.out.check(2,
		fmt.Sprintf("node %d is killed under load: others serve its objects", n.Number), err,
		"%d objects; the first answered again after %v, the last after %v", len(counters),
		ms(w.first), ms(w.all)); err != nil {
		return err
	}
	if err := s.countNow(ctx, 2,
		"nothing acknowledged is lost, nothing counted twice"); err != nil {
		return err
	}
	began := time.Now()
	step, cancel = context.WithTimeout(ctx, stepTime)
	defer cancel()
	if err = s.start(n); err == nil {
		err = s.whole(step, 3)
	}
	return s.out.check(2, fmt.Sprintf("node %d comes back from its directory", n.Number), err, "%v",
		ms(time.Since(began)))
}

// countNow pauses the callers, checks the counters, and lets the callers continue.
func (s *story) countNow(ctx context.Context, step int, text string) error {
	s.load.end()
	limited, cancel := context.WithTimeout(ctx, stepTime)
	defer cancel()
	acked, unknown, err := s.load.check(limited)
	s.load.begin(ctx)
	return s.out.check(step, text, err,
		"%d increments acknowledged and stored, %d of unknown outcome, each stored at most once",
		acked, unknown)
}

func (s *story) counted(ctx context.Context) error {
	if err := s.countNow(ctx, 7,
		"at the end every counter is what its callers were told"); err != nil {
		return err
	}
	return s.out.check(7, "the demonstration is complete",
		nil, "%d claims held in %.1f s", s.out.held,
		time.Since(s.out.began).Seconds())
}

func ms(d time.Duration) time.Duration { return d.Round(time.Millisecond) }

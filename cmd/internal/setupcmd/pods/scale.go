package pods

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/ringfence/ringfence/node/ops"
)

// A Pod is what a running pod of the StatefulSet has answered.
type Pod struct {
	Name    string
	Ordinal int
	Node    string // the ID of its node; empty if that is silent
	HasLeft bool   // its node has left the cluster, and the pod waits to be deleted
}

// A Scaling is what must happen before a StatefulSet gets a new size. The zero value is nothing.
type Scaling struct {
	Return  []string // the names of pods that have left, but are to stay
	Leaving []Pod    // pods that are to stay, but must finish a leave before they can return
	Leave   []string // the IDs of the members whose pods are to go
}

// PlanScaling decides what must happen before a StatefulSet is given size pods. status is nil if no
// node answers. An error says why the cluster cannot afford that size now.
//
// Kubernetes deletes the pods with the highest ordinals all at once, so their nodes must leave
// first; otherwise the shards with two replicas among them would lose their majority. An upgrade
// that deletes no pod may be the cure for a broken cluster, so it must only not break a working one.
// Size 0 is a stop, and keeps all members.
func PlanScaling(size int, pods []Pod, status *ops.Status) (Scaling, error) {
	var plan Scaling
	var staying, going []string // the IDs of their nodes
	for _, p := range pods {
		switch {
		case p.HasLeft && p.Ordinal < size:
			plan.Return = append(plan.Return, p.Name)
		case p.HasLeft:
		case p.Ordinal < size && isLeaving(status, p.Node):
			plan.Leaving = append(plan.Leaving, p)
		case p.Ordinal < size:
			staying = append(staying, p.Node)
		default:
			going = append(going, p.Node)
		}
	}

	switch {
	case size == 0:
		return Scaling{}, nil
	case len(going) == 0:
		return plan, cmp.Or(checkSize(size, status), checkRestart(size, pods, status))
	case status == nil:
		return plan, errors.New("no node answers; repair the cluster before making it smaller")
	case len(plan.Return) > 0 || len(plan.Leaving) > 0:
		return plan, nil // the others can leave once these are members again
	}

	var stay []ops.NodeStatus
	for _, n := range status.Nodes {
		if slices.Contains(staying, n.ID) {
			stay = append(stay, n)
		} else {
			plan.Leave = append(plan.Leave, n.ID)
		}
	}
	if len(plan.Leave) == 0 {
		return plan, nil
	}

	if err := checkRest(size, stay, status.Replicas); err != nil {
		return Scaling{}, err
	}
	for _, id := range plan.Leave {
		if !slices.Contains(going, id) {
			return Scaling{}, fmt.Errorf("the member %s does not answer; start "+
				"its pod, or wait until `status` shows that it has been replaced", id)
		}
	}
	return plan, nil
}

func isLeaving(status *ops.Status, id string) bool {
	return status != nil && slices.ContainsFunc(status.Nodes,
		func(n ops.NodeStatus) bool { return n.ID == id && n.State == "leaving" })
}

// checkSize returns an error if members beyond size are needed or running, although no surplus pod
// was found. DNS may lack a pod that is new, and a StatefulSet may have been cut without any leave.
func checkSize(size int, status *ops.Status) error {
	if status == nil || len(status.Nodes) <= size {
		return nil
	}

	running := 0
	for _, n := range status.Nodes {
		if !isDown(n) {
			running++
		}
	}
	if running > size {
		return fmt.Errorf("%d members are running, but DNS does not list their pods; let any node "+
			"outside this release `leave` first, or upgrade with --no-hooks to keep it", running)
	}
	if len(status.WithoutMajority) > 0 {
		return fmt.Errorf("some shards need members whose pods are gone; set replicas to %d, wait "+
			"until `doctor` finds nothing, and then lower it; after `kubectl scale`, Helm 4 needs "+
			"--force-conflicts", len(status.Nodes))
	}
	return nil
}

// checkRestart returns an error if a rollout would cost some shards their majority. Kubernetes
// begins with the last pod, and stops it even while another is down.
func checkRestart(size int, pods []Pod, status *ops.Status) error {
	if status == nil || status.Tolerates > 0 || len(status.WithoutMajority) > 0 {
		return nil
	}

	isLast := func(p Pod) bool { return p.Ordinal == size-1 && p.Node != "" }
	down := slices.IndexFunc(status.Nodes, isDown)
	if down < 0 || !slices.ContainsFunc(pods, isLast) {
		return nil
	}
	return fmt.Errorf("the member %s is down, so restarting another would stop shards; follow "+
		"`doctor` first, or add --no-hooks if this upgrade is the repair", status.Nodes[down].ID)
}

func isDown(n ops.NodeStatus) bool { return n.State == "dead" || n.State == "suspect" }

// checkRest returns an error unless the members that stay can hold all replicas.
func checkRest(size int, stay []ops.NodeStatus, replicas int) error {
	if size < replicas {
		return fmt.Errorf("each shard has %d replicas, which need as many pods; keep at least %[1]d, "+
			"or set replicas to 0 to stop the cluster", replicas)
	}
	if len(stay) < size {
		return fmt.Errorf("only %d of the %d pods that stay are members and answer; repair the "+
			"others first", len(stay), size)
	}

	for _, n := range stay {
		if n.Disk != "" {
			return fmt.Errorf("the disk of node %s cannot take more data (%s); enlarge its claim "+
				"first, with `kubectl edit pvc`", n.ID, n.Disk)
		}
	}
	return nil
}

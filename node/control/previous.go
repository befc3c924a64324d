package control

import "github.com/ringfence/ringfence/ring"

// sentAdmission is an Admission as it is sent.
type sentAdmission struct {
	Admission `msgpack:",inline"`
	// KnowsHolds is always true. Without it, 0.7.0 would refuse the node while the cluster is held.
	KnowsHolds bool `msgpack:"knows_holds"`
}

// KnownFormat returns the format of the sender, if the request tells it. No release before 0.7.0
// sends a ClusterName, and gossip does not show a new node whose name the cluster lacks.
func (a *Admission) KnownFormat() (_ ring.Format, ok bool) {
	if a.Format == 0 && a.ClusterName != "" {
		return ring.Format070, true
	}
	return a.Format, a.Format != 0
}

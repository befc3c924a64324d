package current

import (
	"slices"
	"time"
)

// An idle cluster writes a file each minute. Cluster.Every is added to both limits.
const (
	// SilentAfter is the time without a file after which a cluster is not merely idle.
	SilentAfter = 75 * time.Second
	// EndedAfter is the time without a file after which it is not merely restarting.
	EndedAfter = 3 * time.Minute
)

// Cluster is what the files of one cluster tell.
type Cluster struct {
	ID      string
	Began   time.Time     // of its oldest file
	Written time.Time     // of its newest file
	Every   time.Duration // its interval, if that exceeds a minute

	IsCopy     bool // an archive, which no cluster writes
	BeganEmpty bool
	HasPoint   bool // it can be restored

	Source        string // from which it was restored, if that is known
	FromLastPoint bool   // of the source, and without --replace
	FromRemains   bool   // from survivors or the backup's end, which may exceed the last restore point
	Replaces      bool   // its claim to replace the source counts
	MayReplace    bool   // that claim awaits its confirmation

	IsHeld      bool // since its restore, and in all parts
	IsUnchanged bool // no object has changed since the source's last restore point
	IsTest      bool // held and unchanged, and that restore point is later than the restore
}

// Certainty says how sure it is that another cluster has taken the place of one.
type Certainty int

// The certainties, in ascending order.
const (
	Possible Certainty = iota + 1 // the one may be idle, and the other an experiment
	Claimed                       // the other may be about to confirm that it replaces the one
	Likely                        // the one has stopped writing
	Lasting                       // and the other has continued for EndedAfter
	Declared                      // by restore --replace
)

// Verdict says why a cluster is not current. It is zero for one that is.
type Verdict struct {
	// These let a command pass the cluster over without asking.
	IsTest      bool
	ReplacedBy  string
	ContinuedBy string // which was restored from its last restore point

	// Newer has data that this cluster lacks. Later files alone never choose a cluster, because they
	// may be those of an experiment. They only make a command ask.
	Newer     string
	Certainty Certainty
	RanBeside bool // both have run at the same time without a takeover
}

// Judge returns the verdict on one of a bucket's clusters, which has written nothing for the time
// silence.
func Judge(all []Cluster, id string, silence time.Duration) Verdict {
	f := family{}
	for _, c := range all {
		f[c.ID] = c
	}
	own := f[id]

	v := Verdict{IsTest: own.IsTest && !own.Replaces}
	successor := ""
	for _, c := range all {
		if c.Source != id {
			continue
		}
		if c.Replaces {
			successor = c.ID
		}
		// Until the successor has a restore point, the source has the only copy of the data.
		if c.Replaces && c.HasPoint {
			v.ReplacedBy = c.ID
		}
		if c.FromLastPoint {
			v.ContinuedBy = c.ID
		}
	}

	candidates := slices.DeleteFunc(slices.Clone(all), func(c Cluster) bool {
		return c.ID == id || c.IsCopy || c.isRehearsal() || f.isReplaced(c.ID)
	})
	slices.SortStableFunc(candidates, func(a, b Cluster) int { return a.Written.Compare(b.Written) })

	if successor != "" {
		v.Newer, v.Certainty = successor, Declared
		for _, c := range candidates {
			if slices.Contains(f.ancestry(c.ID), successor) {
				v.Newer = c.ID
			}
		}
		return v
	}

	// The latest wins, but a recovery wins against a staging copy.
	for _, c := range candidates {
		certainty := f.certainty(own, c, silence)
		if certainty != 0 && (v.Newer == "" || v.RanBeside || c.follows(own)) {
			v.Newer, v.Certainty = c.ID, certainty
			v.RanBeside = !c.follows(own)
		}
	}

	// A source answers a claim with a file. By the times alone, its successor is then an ended test.
	for _, c := range all {
		if c.Source == id && c.MayReplace && v.Certainty < Claimed {
			v.Newer, v.Certainty = c.ID, Claimed
			v.RanBeside = false
		}
	}
	return v
}

// LastBranch returns the latest cluster that was restored from one, and has stopped before it. That
// is usually an ended test, so it refuses nothing. But it may be a recovery after which the old
// site has returned, and its writes must not be left behind without a word.
func LastBranch(others []Cluster, own Cluster) (last Cluster) {
	for _, c := range others {
		if c.Source == own.ID && !c.Written.After(own.Written) && c.Written.After(last.Written) {
			last = c
		}
	}
	return last
}

// LastSuccessor follows the takeovers that began at a cluster, and returns the ID at which they
// end, or "" if it has not been replaced. Of several ends, it takes the one that has written last.
func LastSuccessor(all []Cluster, id string) string {
	var last Cluster
	for line, i := []string{id}, 0; i < len(line); i++ {
		for _, c := range all {
			if c.Source != line[i] || !c.Replaces || slices.Contains(line, c.ID) {
				continue
			}
			line = append(line, c.ID)
			isReplaced := slices.ContainsFunc(all,
				func(next Cluster) bool { return next.Source == c.ID && next.Replaces })
			if !isReplaced && !c.Written.Before(last.Written) {
				last = c
			}
		}
	}
	return last.ID
}

// isRehearsal reports whether c has nothing that its source's backup lacks and users need.
func (c Cluster) isRehearsal() bool {
	return !c.Replaces && (c.IsTest || c.IsHeld && c.IsUnchanged && !c.FromRemains)
}

// follows reports whether other has written nothing since c began.
func (c Cluster) follows(other Cluster) bool {
	return c.Began.After(other.Written) || c.Source == other.ID && c.FromLastPoint
}

// family has the clusters of a bucket by their IDs.
type family map[string]Cluster

// ancestry returns a cluster, its source, the source of that, and so on.
func (f family) ancestry(id string) (ids []string) {
	for ; id != "" && !slices.Contains(ids, id); id = f[id].Source {
		ids = append(ids, id)
	}
	return ids
}

func (f family) root(id string) string {
	ids := f.ancestry(id)
	return ids[len(ids)-1]
}

func (f family) isReplaced(id string) bool {
	for _, c := range f {
		if c.Source == id && c.Replaces {
			return true
		}
	}
	return false
}

// certainty says how sure it is that other has taken the place of own, or returns 0.
func (f family) certainty(own, other Cluster, silence time.Duration) Certainty {
	follows := other.follows(own)
	lead := other.Written.Sub(own.Written)
	isSilent := silence > SilentAfter+own.Every
	descends := slices.Contains(f.ancestry(other.ID), own.ID)

	// A missing key or a directory that was moved away can hide a relation.
	root := f.root(other.ID)
	isRelated := root == f.root(own.ID) || follows && !f[root].BeganEmpty

	switch {
	case !isRelated, lead <= 0 && !follows:
		return 0
	case isSilent && lead > EndedAfter+own.Every:
		return Lasting
	case isSilent:
		return Likely
	case descends && follows && other.FromRemains && other.HasPoint && !other.IsHeld:
		return Likely // survivors are nodes that have stopped
	case descends, follows:
		return Possible
	}
	return 0
}

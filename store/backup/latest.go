package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/store/backup/internal/current"
)

// ErrUnused means that a bucket has answered, and has nothing that could be a backup.
var ErrUnused = errors.New("there is no backup yet")

// Choice says which of a bucket's clusters a command may take if it is given none.
type Choice struct {
	Left   []ring.ClusterID
	Passed map[ring.ClusterID]string // why each of the others is passed over
}

// Notes tells the operator of the clusters that are passed over.
func (c Choice) Notes() (notes []string) {
	for id, why := range c.Passed {
		notes = append(notes, fmt.Sprintf("cluster %v is passed over %s", id, why))
	}
	slices.Sort(notes)
	return notes
}

// Only returns the ID of the one cluster that is left, or "", for which [Choose] lists them.
func (c Choice) Only() string {
	if len(c.Left) != 1 {
		return ""
	}
	return c.Left[0].String()
}

// FindLatest returns [Choice.Only] of [ChooseLatest].
func FindLatest(ctx context.Context, b bucket.Bucket) (string, error) {
	c, err := ChooseLatest(ctx, b)
	return c.Only(), err
}

// ChooseLatest returns the clusters that may have the latest data. It passes over a restore test,
// and a cluster from whose very last restore point another was restored. The newest files prove
// nothing: they may be those of a test, or of a cluster that was founded empty by mistake.
func ChooseLatest(ctx context.Context, b bucket.Bucket) (Choice, error) {
	ids, err := Clusters(ctx, b)
	if err != nil {
		return Choice{}, err
	} else if len(ids) == 0 {
		return Choice{}, explainUnused(ctx, b)
	}
	_, c, err := chooseAmong(ctx, b, ids, true)
	if err != nil && len(ids) > 1 {
		err = fmt.Errorf("cannot choose a cluster without --cluster: %w", err)
	}
	return c, err
}

// chooseAmong opens the clusters, and leaves those that may be current. One that another has
// continued still has its earlier restore points, so it is passed over only if wantsLatest.
func chooseAmong(ctx context.Context, b bucket.Bucket, ids []ring.ClusterID,
	wantsLatest bool) (all []*Backup, _ Choice, _ error) {
	for _, id := range ids {
		k, err := Open(ctx, b, id)
		if err != nil {
			return nil, Choice{}, err
		}
		all = append(all, k)
	}

	var facts []current.Cluster
	for _, k := range all {
		source := findCluster(all, k.Origin().Cluster)
		c, err := k.readFacts(ctx, source)
		if err == nil && source != nil {
			err = k.readRole(ctx, source, &c)
		}
		if err != nil {
			return nil, Choice{}, err
		}
		facts = append(facts, c)
	}

	c := Choice{Passed: map[ring.ClusterID]string{}}
	for i, id := range ids {
		switch v := current.Judge(facts, id.String(), 0); {
		case v.ContinuedBy != "" && wantsLatest:
			c.Passed[id] = "because " + v.ContinuedBy + " was restored from its last restore point"
		case v.ReplacedBy != "":
			c.Passed[id] = "because " + v.ReplacedBy + " has replaced it"
		case v.IsTest:
			c.Passed[id] = "as a restore test: it was never resumed, and its source " +
				facts[i].Source + " kept writing"
		default:
			c.Left = append(c.Left, id)
		}
	}
	return all, c, nil
}

// explainUnused returns ErrUnused, unless the URL may be a level too high or too low.
func explainUnused(ctx context.Context, b bucket.Bucket) error {
	entries, err := files{bucket: b}.list(ctx, "")
	if err != nil {
		return err
	}
	for _, e := range entries {
		if e.Dir && e.Name != "lost+found" {
			return fmt.Errorf("%w; a first install needs an empty place, but this has %.80q",
				ErrNone(ctx, b), e.Name)
		}
	}
	return ErrUnused
}

package backup

import (
	"context"
	"errors"

	"github.com/ringfence/ringfence/ring"
)

// A successor keeps its origin in a file of its own too. Log files are not enough: stored ones may
// lack the claim, and after a rotation the source lacks their key. No release deletes this file.

func claimPath(c ring.ClusterID) string { return c.String() + "/claim" }

// readClaim returns the claim file of a cluster, or nil if it has none that can be read.
func (f files) readClaim(ctx context.Context) (*header, error) {
	o, err := f.open(ctx, claimPath(f.cluster), 0)
	if IsBucketError(err) {
		return nil, err
	} else if err != nil || o.Claim == nil || !o.Claim.Replaces {
		return nil, nil
	}
	return o.header, nil
}

// recallClaim returns the origin of the claim file if o is what a downgrade has left of it, and
// otherwise o.
func (w *Writer) recallClaim(ctx context.Context, o *Origin) *Origin {
	if o == nil || o.Cluster == "" || o.Replaces || w.claimChecked {
		return o
	}

	h, err := w.readClaim(ctx)
	if h == nil {
		w.claimChecked = err == nil
		return o
	}

	// Or else whoever can write to the bucket could have a claim encrypted for them.
	isTrusted := h.key != nil || len(KeysOf(w.bucket).all) == 0
	if !isTrusted || h.Claim.Cluster != o.Cluster {
		w.claimChecked = true
		return o
	}
	return h.Claim
}

// storeClaim stores the claim file if it is missing. It follows the log file that has the origin,
// so a claim that has lapsed before the first one never gets a file.
func (w *Writer) storeClaim(ctx context.Context, o *Origin) error {
	if o == nil || !o.Replaces || w.claimChecked {
		return nil
	}

	path := claimPath(w.cluster)
	err := Sees(ctx, w.bucket, path)
	if errors.Is(err, errMissing) {
		err = w.store(ctx, &header{Path: path, Claim: o}, nil)
	}
	w.claimChecked = err == nil
	if IsBucketError(err) {
		return nil // the next round looks again
	}
	return err
}

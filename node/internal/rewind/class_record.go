package rewind

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/ringfence/ringfence/node/internal/rewind/plan"
	"github.com/ringfence/ringfence/node/vault"
)

var errInterrupted = errors.New("the command has stopped before it had an undo point; run it again")

// jobRecord is a job as the vault has had it.
type jobRecord struct {
	key     string
	version uint64
	written time.Time
	job     *plan.Job // nil if there is none
}

// decodeJob leaves out the job of a cluster from which this one was restored. The restore has
// opened its untouched objects, and its tokens mean nothing here.
func (s *Service) decodeJob(key string, e *vault.Entry) (jobRecord, error) {
	if e == nil {
		return jobRecord{key: key}, nil
	}
	r := jobRecord{key, e.Version, time.UnixMilli(e.Written), new(plan.Job)}
	if err := json.Unmarshal(e.Value, r.job); err != nil {
		return r, fmt.Errorf("cannot read the record of the rewind: %w", err)
	}
	if r.job.Cluster != s.cfg.Cluster() {
		r.job = nil
	}
	return r, nil
}

// loadJob never returns an outdated record. On one, an owner would open the objects of a decided
// job as they are.
func (s *Service) loadJob(ctx context.Context, key string) (jobRecord, error) {
	e, err := s.cfg.Jobs.GetLatest(ctx, key)
	if err != nil {
		return jobRecord{}, err
	}
	return s.decodeJob(key, e)
}

// swapJob replaces a record unless it has changed, and returns the one that the key has now.
func (s *Service) swapJob(ctx context.Context, old jobRecord, next plan.Job) (jobRecord, error) {
	value, err := json.Marshal(&next)
	if err != nil {
		return old, err
	}
	e, _, err := s.cfg.Jobs.Swap(ctx, old.key, old.version, value)
	if err != nil {
		return old, err
	}
	return s.decodeJob(old.key, e)
}

// updateJob applies change to the named job until it returns false, or the record has another job.
// It returns the record that the key has then.
func (s *Service) updateJob(ctx context.Context, r jobRecord, name string,
	change func(*plan.Job) bool) (_ jobRecord, err error) {
	for err == nil && r.job.Is(name) {
		next := *r.job
		if !change(&next) {
			break
		}
		r, err = s.swapJob(ctx, r, next)
	}
	return r, err
}

// failJob fails a job if it is open. It returns the record, which is not that of the open job.
func (s *Service) failJob(ctx context.Context, name string, why error) (*plan.Job, error) {
	r, err := s.loadJob(ctx, plan.KeyOfJob(name))
	if err != nil {
		return nil, err
	}
	r, err = s.updateJob(ctx, r, name, func(j *plan.Job) bool {
		isOpen := j.IsOpen(name)
		j.Error = fmt.Sprintf("%.2000s", why)
		return isOpen
	})
	return r.job, err
}

// recordLife is how long the record of a job stays that has failed, or was reported.
const recordLife = 24 * time.Hour

// pruneJobs deletes the records that nobody needs. What it misses is left for the next time.
func (s *Service) pruneJobs(ctx context.Context) {
	keys, _ := s.cfg.Jobs.List(ctx, "")
	for _, key := range keys {
		e, err := s.cfg.Jobs.Get(ctx, key)
		if err != nil {
			return
		}
		r, err := s.decodeJob(key, e)
		if err == nil && !r.job.IsPending() && time.Since(r.written) > recordLife {
			_, _, _ = s.cfg.Jobs.Swap(ctx, key, r.version, nil)
		}
	}
}

package wranglerapi

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"net/http"
	"slices"
	"time"

	"github.com/ringfence/ringfence/node/access"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/deploy/plan"
)

// listRolloutRoutes returns the endpoint of `versions deploy` and `rollback`. `deploy` uses it too,
// unless the Worker is new or has a migration.
func (s *Server) listRolloutRoutes() []route {
	return []route{{pattern: "POST " + script + "/deployments", right: access.Deploy,
		answer: s.postDeployment}}
}

// rollout is the request for a deployment of stored versions.
type rollout struct {
	Versions    []share           `json:"versions"`
	Annotations map[string]string `json:"annotations"`
	Strategy    *struct {
		Mode     string   `json:"mode"`
		MaxDelay *float64 `json:"max_delay"` // in seconds
	} `json:"code_update_strategy"`
}

func (r *rollout) check() error {
	var sum float64
	for _, v := range r.Versions {
		sum += v.Percentage
		if v.Percentage < 0 || v.Percentage != math.Trunc(v.Percentage) {
			return fmt.Errorf("cannot give a version %v %%; use a whole number", v.Percentage)
		}
	}
	if sum != 100 || len(r.Versions) > 2 {
		return errors.New("cannot split the traffic; give one or two versions 100 % in all")
	}
	if s := r.Strategy; s != nil && s.Mode != "immediate" && s.Mode != "deferred" {
		return fmt.Errorf("%.40q is not a code update mode; use immediate or deferred", s.Mode)
	}
	return nil
}

// chooseShare returns the version that is deployed. The stable one gets the rest.
func (r *rollout) chooseShare(stable string) (share, error) {
	others := slices.DeleteFunc(slices.Clone(r.Versions),
		func(v share) bool { return v.ID == stable })
	switch len(others) {
	case 0:
		return share{stable, 100}, nil
	case 1:
		return others[0], nil
	}
	return share{}, fmt.Errorf("cannot split the traffic between two new versions; make %s one of "+
		"them, or first give one 100 %%", stable)
}

func (r *rollout) applyStrategy(u *deploy.Upload) {
	if u.HasStrategy = r.Strategy != nil; u.HasStrategy && r.Strategy.Mode == "deferred" {
		seconds := *cmp.Or(r.Strategy.MaxDelay, new(plan.DefaultDelay.Seconds()))
		u.MaxDelay = time.Duration(seconds * float64(time.Second))
	}
}

func (s *Server) postDeployment(q *request) (any, error) {
	var r rollout
	if err := q.readJSON(&r); err != nil {
		return nil, err
	} else if err := r.check(); err != nil {
		return nil, err
	}
	var number uint64
	err := s.changeCode(q, func(w *workerState) error {
		result, err := s.roll(q, w, &r)
		if err == nil {
			number = result.Table
		}
		return err
	})
	return map[string]any{"id": formatDeploymentID(number), "versions": r.Versions}, err
}

func (s *Server) roll(q *request, w *workerState, r *rollout) (*deploy.Result, error) {
	stable, newest, err := w.openRunning()
	if err != nil {
		return nil, err
	}
	for i, v := range r.Versions {
		if r.Versions[i].ID, err = w.findUUID(v.ID); err != nil {
			return nil, err
		}
	}
	want, err := r.chooseShare(stable.uuid)
	if err != nil {
		return nil, err
	}
	v, isFresh, err := w.chooseVersion(want.ID)
	if err != nil {
		return nil, err
	}
	o := w.newOptions(r.Annotations["workers/message"])
	if o.MoreSecrets, err = s.readHeldSecrets(w, v.uuid); err != nil {
		return nil, err
	}
	if want.Percentage < 100 && len(o.MoreSecrets) > 0 {
		return nil, errors.New("cannot split the traffic: the version brings secrets, and both " +
			"versions would get them; deploy it at 100 %, or upload it without them")
	}
	isFresh = isFresh || len(o.MoreSecrets) > 0
	u := v.copyUpload()
	switch v.uuid { // a split has no room for a third version, so these two keep their triggers
	case stable.uuid:
		v, u = stable, stable.copyUpload()
		u.Migrations = w.listApplied(v)
	case newest.uuid:
		v, u = newest, newest.copyUpload()
		u.Migrations = w.listApplied(v)
	default:
		w.inherit(u, stable)
		if err := s.checkInherited(q, v, u); err != nil {
			return nil, err
		}
	}
	o.Percent = new(int(want.Percentage))
	if isFresh {
		if err := s.checkEdits(q, w); err != nil {
			return nil, err
		}
	}
	isPromoted := v.ID == w.Split.Next
	if !isFresh && !isPromoted && *o.Percent == 100 {
		if w.Version(v.ID) != nil && isSameSet(u.External, v.upload.External) {
			return s.conclude(deploy.Rollback(q.Context(), q.client, w.Name, v.ID, o))
		}
		o.Delay = new(time.Duration) // a rollback is never deferred
	} else if err := checkLeaving(q, w, u); err != nil {
		return nil, err
	}
	r.applyStrategy(u)
	result, err := s.conclude(deploy.Deploy(q.Context(), q.client, u, o))
	if err == nil && len(o.MoreSecrets) > 0 {
		if err := s.holdSecrets(q, v.uuid, nil); err != nil {
			return nil, refuse(http.StatusConflict, codeInvalid, "the version is deployed, but "+
				"its next deployment would set its secrets again: %v; deploy it once more", err)
		}
	}
	return result, err
}

// checkInherited loads the code of a version that gets its first consumer, to find its handlers.
func (s *Server) checkInherited(q *request, v *openVersion, u *deploy.Upload) error {
	if !slices.ContainsFunc(u.External, isConsumer) ||
		slices.ContainsFunc(v.upload.External, isConsumer) {
		return nil
	}
	if err := q.awaitRoom(s.intake.bundler, 1); err != nil {
		return err
	}
	defer s.intake.bundler.Release(1)
	code, err := deploy.DownloadCode(q.Context(), s.Node, u.Worker, &v.Version)
	if err != nil {
		return err
	}
	exports, _ := s.Load(q.Context(), code) // it may need secrets, so the members report an error
	return checkQueueHandler(u, exports.Handlers)
}

// chooseVersion returns the newest version with a UUID that fits today's classes. isFresh reports
// whether its deployment is no rollback: it has never run, or was uploaded after the last change.
func (w *workerState) chooseVersion(uuid string) (_ *openVersion, isFresh bool, _ error) {
	all, err := w.openAll(slices.Concat(w.Uploads, w.Versions))
	if err != nil {
		return nil, false, err
	}
	var found *openVersion
	var isKnown, hasRun bool
	for i, v := range all {
		if v.uuid != uuid {
			continue
		}
		isKnown = true
		if v.Era == w.Era {
			found, hasRun = v, i >= len(w.Uploads)
			isFresh = isFresh || !hasRun && v.At > w.History[len(w.History)-1].At
		}
	}
	if !isKnown {
		return nil, false, refuseVersion(w.Name, uuid)
	} else if found == nil {
		return nil, false, fmt.Errorf("cannot deploy version %s: a migration has changed the "+
			"classes since; deploy its code with today's classes instead", uuid)
	}
	return found, isFresh || !hasRun, nil
}

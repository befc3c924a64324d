package wranglerapi

import (
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/node/access"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/deploy/plan"
)

// After the code, Wrangler sends the key addresses and gets a plan. It asks the user before a
// deletion, and then sends each change to its zone. A deletion names no Worker, and a catch-all no
// domain. So the ID of a zone is WORKER/DOMAIN, which Wrangler puts into the path as it is.
const emailRules = root + "/zones/{worker}/{domain}/email/routing/rules"

// noEmailAddress is the target of a change that only carries a warning.
const noEmailAddress = "(no address)"

func (s *Server) emailRoutes() []route {
	return []route{
		{pattern: "POST " + account + "/email/routing/rules/plan", right: access.Deploy,
			answer: s.planEmail},
		{pattern: "POST " + emailRules, right: access.Deploy, answer: s.postEmailRule},
		{pattern: "PUT " + emailRules + "/catch_all", right: access.Deploy, answer: s.putCatchAll},
		{pattern: "DELETE " + emailRules + "/{rule}", right: access.Deploy,
			answer: s.deleteEmailRule},
	}
}

type emailRule struct {
	Matchers [1]struct{ Value string }
	Enabled  bool
}

type emailZone struct {
	ID      string           `json:"zone_id"`
	Name    string           `json:"zone_name"`
	Changes []map[string]any `json:"changes"`
}

// readEmailPlan returns the clean addresses of a request, and sets its Worker.
func (q *request) readEmailPlan() (addresses []string, err error) {
	var body struct {
		Worker    string `json:"owner_worker_tag"` // see describeScript
		Rules     []emailRule
		CatchAlls []struct{ Target string } `json:"catch_all_rules"`
	}
	if err := q.readJSON(&body); err != nil {
		return nil, err
	}
	q.worker = body.Worker

	for _, r := range body.Rules {
		addresses = append(addresses, r.Matchers[0].Value)
	}
	for _, r := range body.CatchAlls {
		addresses = append(addresses, r.Target)
	}
	for i, given := range addresses {
		if addresses[i], err = plan.CleanEmailAddress(given); err != nil {
			return nil, err
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(addresses))), q.checkWorker(q.worker)
}

// planEmail refuses a conflict. If it listed one, Wrangler would offer to take the address over.
func (s *Server) planEmail(q *request) (any, error) {
	wanted, err := q.readEmailPlan()
	if err != nil {
		return nil, err
	}
	o, err := deploy.ReadOverview(q.Context(), q.client)
	if err != nil {
		return nil, err
	}

	current := o.Table.EmailAddresses(q.worker)
	if env, err := s.secondaryEnvironment(q); err != nil {
		return nil, err
	} else if env != "" {
		return map[string]any{"zones": inheritedEmailZones(q.worker, env, wanted, current)}, nil
	}

	if len(wanted) > 0 && !slices.Equal(wanted, current) && o.CheckEmail() == nil {
		if err := s.tryEmail(q, wanted); err != nil {
			return nil, err
		}
	}

	zones := map[string]*emailZone{}
	add := func(kind, address string) {
		_, domain, _ := strings.Cut(address, "@")
		if zones[domain] == nil {
			zones[domain] = &emailZone{ID: q.worker + "/" + domain, Name: domain}
		}
		zone := zones[domain]
		zone.Changes = append(zone.Changes, map[string]any{"type": kind, "target": address,
			"remote": map[string]string{"id": hex.EncodeToString([]byte(address))}})
		if err := o.CheckEmail(address); err != nil { // Wrangler prints the name, and no warnings
			zone.Name = domain + "\nWarning: " + err.Error()
		}
	}

	for _, address := range wanted {
		if !slices.Contains(current, address) || o.CheckEmail(address) != nil { // for the warning
			add("added", address)
		}
	}
	for _, address := range current {
		if !slices.Contains(wanted, address) && o.CheckEmail() == nil { // a deletion fails in CI
			add("deleted", address)
		}
	}

	sorted := []*emailZone{}
	for _, domain := range slices.Sorted(maps.Keys(zones)) {
		sorted = append(sorted, zones[domain])
	}
	return map[string]any{"zones": sorted}, nil
}

// inheritedEmailZones returns a plan that only warns. Wrangler sends the top level's addresses for
// every environment, and staging usually comes first, so it would find each new one free.
func inheritedEmailZones(worker, env string, wanted, current []string) []emailZone {
	if len(wanted) == 0 || slices.Equal(wanted, current) {
		return []emailZone{}
	}

	// Wrangler prints a zone's name only if it has a change.
	warning := fmt.Sprintf("Warning: the environment %s does not inherit addresses, which are "+
		"production's; `ringfence deploy --env %[1]s --email-address` sets its own", env)
	return []emailZone{{ID: worker + "/none", Name: warning,
		Changes: []map[string]any{{"type": "added", "target": noEmailAddress}}}}
}

// tryEmail returns the refusal that some addresses would get, and changes nothing. Wrangler prints
// why a plan has failed, but not why one of its changes has.
func (s *Server) tryEmail(q *request, addresses []string) error {
	t, err := deploy.ListBrief(q.Context(), s.Node, "") // the token may not see production
	if err == nil {
		err = checkOwnEmail(t, q.worker)
	}
	if err != nil {
		return err
	}

	return s.changeWorker(q, func(w *workerState) error {
		_, newest, err := w.openRunning()
		if err != nil {
			return err
		}

		u := newest.copyUpload()
		u.Migrations = w.listApplied(newest)
		o := w.newOptions("")
		o.EmailAddresses = addresses
		return deploy.Try(q.Context(), q.client, u, o)
	})
}

func (s *Server) postEmailRule(q *request) (any, error) {
	var r emailRule
	if err := q.readJSON(&r); err != nil {
		return nil, err
	}
	if r.Matchers[0].Value == noEmailAddress {
		return struct{}{}, nil
	}
	return struct{}{}, s.setEmailRule(q, r.Matchers[0].Value, true)
}

func (s *Server) putCatchAll(q *request) (any, error) {
	var r emailRule
	if err := q.readJSON(&r); err != nil {
		return nil, err
	}
	return struct{}{}, s.setEmailRule(q, "*@"+q.PathValue("domain"), r.Enabled)
}

func (s *Server) deleteEmailRule(q *request) (any, error) {
	address, err := hex.DecodeString(q.PathValue("rule"))
	if err != nil {
		return nil, errors.New("cannot delete the rule: no plan has given out its ID")
	}
	return struct{}{}, s.setEmailRule(q, string(address), false)
}

// setEmailRule adds or removes an address. While no process takes mail, a refusal is only logged:
// the plan has warned that the addresses have no effect.
func (s *Server) setEmailRule(q *request, given string, adds bool) error {
	address, err := plan.CleanEmailAddress(given)
	if err != nil {
		return err
	}
	all, err := deploy.ReadOverview(q.Context(), s.Node) // the token may not see production
	if err != nil {
		return err
	}

	if adds {
		err = checkOwnEmail(all.Table, q.worker)
	}
	if err == nil {
		err = s.changeWorker(q, func(w *workerState) error {
			return s.deployEmailRule(q, w, address, adds)
		})
	}
	if err != nil && all.CheckEmail() != nil {
		s.logWarnings(q.worker, []string{err.Error()})
		return nil
	}
	return err
}

func (s *Server) deployEmailRule(q *request, w *workerState, address string, adds bool) error {
	addresses := w.table.EmailAddresses(w.Name)
	i := slices.Index(addresses, address)
	_, newest, err := w.openRunning()
	if err != nil || adds == (i >= 0) {
		return err
	}

	o := w.newOptions("Wrangler has changed the email addresses")
	if adds {
		o.EmailAddresses = append(addresses, address)
	} else {
		o.EmailAddresses = slices.Delete(addresses, i, i+1)
	}

	u := newest.copyUpload()
	u.Migrations = w.listApplied(newest)
	_, err = s.redeploy(q, w, u, o)
	return err
}

// checkOwnEmail refuses the first address of a Worker that looks like another's environment.
// Not each one has tags: `wrangler triggers deploy` sends none, nor does a file without a top-level
// name.
func checkOwnEmail(t *plan.Table, worker string) error {
	for name := range t.Workers {
		top := strings.TrimSuffix(strings.TrimSuffix(name, "-production"), "-prod")
		env, isPrefix := strings.CutPrefix(worker, top+"-")
		if isPrefix && !plan.IsProduction(env) && len(t.EmailAddresses(worker)) == 0 {
			return fmt.Errorf("cannot give %s its first email address: it may be an environment "+
				"that only inherits the key addresses; if so, remove the key once production has "+
				"them, and otherwise deploy once with `ringfence deploy`", worker)
		}
	}
	return nil
}

package plan

// Sites are the hosts that a table's routes name.
type Sites struct {
	Deployment uint64 // the table's number
	// Hosts has names such as a.test and *.a.test, each with the last deployment of a Worker that
	// has it.
	Hosts map[string]uint64
}

// ListSites returns the hosts of all Workers that visitors can reach.
func (t *Table) ListSites() *Sites {
	s := &Sites{Deployment: t.Head.Number, Hosts: map[string]uint64{}}
	for _, w := range t.Workers {
		var number uint64
		if len(w.History) > 0 {
			number = w.History[len(w.History)-1].Number
		}
		for _, c := range w.listClaims() {
			for _, host := range c.ListHosts() {
				s.Hosts[host] = max(s.Hosts[host], number)
			}
		}
	}
	return s
}

// ListHosts returns the hosts of a route as certificates name them: *a.test has a.test and
// *.a.test. A route for all hosts has none.
func (r Route) ListHosts() []string {
	switch domain := r.getDomain(); {
	case domain == "":
		return nil
	case !r.wildHost:
		return []string{domain}
	case domain == r.host:
		return []string{domain, "*." + domain}
	}
	return []string{"*" + r.host}
}

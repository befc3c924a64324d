package plan

import (
	"fmt"
	"slices"
	"strings"
)

// In a cluster with a name (Change.ConsoleHost), a Worker can have a host of its own: its name,
// below that of the cluster. It stands for Cloudflare's NAME.SUBDOMAIN.workers.dev.
//
// The host is an ordinary entry of Worker.Hosts. An entry of Names.Tags says which one it is. That
// stays when the host is taken away, and so tells the Workers that follow workers_dev from those
// that must opt in.
const suffixOwnHost = "/own_host"

// WorkersDev is what a project says of its own host. The empty value keeps what the Worker has.
type WorkersDev string

// The choices. They are sent, so their values never change.
const (
	WorkersDevOff WorkersDev = "off"
	WorkersDevOn  WorkersDev = "on"
	// WorkersDevDefault is Cloudflare's default for a project without routes. It gives no host to
	// an existing Worker that never had one: its owner would not expect visitors there.
	WorkersDevDefault WorkersDev = "default"
)

// FindOwnHost returns the own host of w, or "".
func (n Names) FindOwnHost(w *Worker) string {
	if host := n.Tags[w.Name+suffixOwnHost]; slices.Contains(w.Hosts, host) {
		return host
	}
	return ""
}

// HadOwnHost reports whether w has its own host, or once had it.
func (n Names) HadOwnHost(w *Worker) bool { return n.Tags[w.Name+suffixOwnHost] != "" }

// ListRoutes returns the Hosts that w would have without its own.
func (t *Table) ListRoutes(w *Worker) []string {
	without := *w
	without.removeHost(t.Names.FindOwnHost(w))
	return without.Hosts
}

func (w *Worker) removeHost(host string) {
	if host == "" {
		return
	}

	w.Hosts = slices.DeleteFunc(slices.Clone(w.Hosts), func(h string) bool { return h == host })
	w.Private = len(w.Hosts) == 0
	if w.Private || slices.Equal(w.Hosts, []string{OtherHosts}) {
		w.Hosts = nil
	}
}

func (w *Worker) addHost(host string) {
	if w.IsDefault() || len(w.Hosts) == 0 && !w.Private {
		w.Hosts = append(slices.Clip(w.Hosts), OtherHosts)
	}
	w.Hosts = slices.Compact(slices.Sorted(slices.Values(append(slices.Clip(w.Hosts), host))))
	w.Private, w.Exposed = false, ""
}

// hasGivenHosts reports whether the address of w comes from --host once code is deployed.
func (w *Worker) hasGivenHosts(code *Code) bool {
	if code.Hosts != nil {
		return !code.FollowsFile
	}
	return len(w.Hosts) > 0 && !w.FollowsFile && !code.OnlyRoutes
}

// chooseOwnHost returns the own host that the Worker gets, or "". had is the one that it had.
func (d *draft) chooseOwnHost(code *Code, had string) string {
	w := d.Worker
	hidden := w.Private && had == "" && !w.FollowsFile && code.Hosts == nil ||
		code.Hosts != nil && !code.FollowsFile && slices.ContainsFunc(*code.Hosts, IsNoHost)
	switch {
	case hidden, d.dev:
		return ""
	case code.WorkersDev == "":
		return had
	case code.WorkersDev == WorkersDevOn:
	case code.WorkersDev == WorkersDevDefault && code.Hosts == nil &&
		(w.Split.Stable == "" || d.Names.HadOwnHost(w) && w.FollowsFile):
	default:
		return ""
	}
	if d.c.ConsoleHost == "" {
		return had
	}

	label := hostLabel(w.Name)
	r, err := ParseRoute(label + "." + d.c.ConsoleHost)
	if err != nil || len(label) > 63 || strings.Trim(label, "-") != label {
		d.warn("%s gets no host of its own, because its name is not a label of DNS; use at most 63 "+
			"letters, digits and inner dashes", w.Name)
		return ""
	}
	if err := checkFree(r, d.listTaken()); err != nil {
		d.warn("%s gets no host of its own: %v", w.Name, err)
		return ""
	}
	return r.String()
}

func hostLabel(worker string) string {
	return strings.ToLower(strings.ReplaceAll(worker, "_", "-"))
}

// rivalRoute returns a route of another Worker that would win some paths of an own host, and so get
// its visitors' cookies, or nil. A wildcard for a shorter domain wins none.
func (d *draft) rivalRoute(host string) *claim {
	for _, c := range d.listTaken() {
		if host != "" && c.host == host && !c.hasAllPaths() {
			return c
		}
	}
	return nil
}

func (d *draft) warnOfRival(c *claim) {
	d.warn("%s gets no host of its own: the Worker %s has the route %v; deploy that one without "+
		"it and this one again, or share the host with --host %s", d.Worker.Name, c.worker, c.Route,
		c.host)
}

// warnOfLostHost says that a host is no longer the Worker's own. If one of its routes covers the
// host, the warning names that, or its reader would believe that visitors are kept out.
func (d *draft) warnOfLostHost(host, ending string) {
	w := d.Worker
	for _, c := range w.listClaims() {
		if c.matchesHost(host) {
			d.warn("%s is no longer the own host of %s, which still answers there by its route %v",
				host, w.Name, c.Route)
			return
		}
	}
	d.warn("%s no longer answers at %s%s", w.Name, host, ending)
}

// setAddress gives the Worker its routes, and its own host.
func (d *draft) setAddress(code *Code) error {
	w := d.Worker
	switch isEditor := d.c.Over != nil && code.Hosts == nil; {
	case d.preview() != "":
		return d.setPreviewAddress(code)
	case code.KeepsAddress && w.Split.Stable == "":
		w.Private, w.Unplaced, w.FollowsFile = true, true, true
		// Wrangler asks for the host later, but prints only the warnings of its upload.
		if c := d.rivalRoute(hostLabel(w.Name) + "." + d.c.ConsoleHost); c != nil {
			d.warnOfRival(c)
		}
		return nil
	case code.KeepsAddress, w.Unplaced && isEditor:
		return nil
	case w.Unplaced: // it gets the address of a new Worker, which is one without a split
		defer func(split Split) { w.Split = split }(w.Split)
		w.Split, w.Private, w.Unplaced = Split{}, false, false
	}

	had := d.Names.FindOwnHost(w)
	own := d.chooseOwnHost(code, had)
	isGiven := w.hasGivenHosts(code)
	w.removeHost(had)
	if d.withholdsOtherHosts(code, had, own) {
		w.Private = true
	}
	if err := d.setRoutes(code); err != nil {
		if own == "" && len(d.Warnings) > 0 { // say why it has needed all other hosts
			err = fmt.Errorf("%s; and %w", d.Warnings[0], err)
		}
		return err
	}

	rival := d.rivalRoute(own)
	switch key := w.Name + suffixOwnHost; {
	case slices.Contains(w.Hosts, d.Names.Tags[key]), slices.Contains(w.Hosts, own):
		delete(d.Names.Tags, key) // a route has it now
	case own != "" && had == "" && isGiven:
		// --host overrides the file. A Worker may rely on its hosts for protection, and a proxy's
		// rules would not cover a second name. A host that it has stays, because visitors use it.
		d.warn("workers_dev = true has no effect, because the address of %s does not come from "+
			"its Wrangler file; to give it its own host, add %s to --host", w.Name, own)
	case own != had && rival != nil:
		d.Names.Tags[key] = own // so that it gets the host once that is free
		d.warnOfRival(rival)
	case own != "":
		w.addHost(own)
		d.Names.Tags[key] = own
		d.hideExposed()
		if had != "" && had != own {
			d.warnOfLostHost(had, ", because the cluster has another name")
		}
		if had == "" && w.Split.Stable != "" {
			d.warn("%s now answers at %s, on all paths; to undo that, set workers_dev = false",
				w.Name, own)
		}
	case had != "" && isGiven:
		d.warnOfLostHost(had, "; to keep that, name it in --host")
	case had != "":
		d.warnOfLostHost(had, "; to keep that, set workers_dev = true")
	}
	return nil
}

// withholdsOtherHosts reports whether a Worker without routes has at most its own host.
//
// The first such Worker gets all other hosts too. It loses them with its own host, or
// workers_dev = false would leave it public.
func (d *draft) withholdsOtherHosts(code *Code, had, own string) bool {
	w := d.Worker
	switch {
	case code.Hosts != nil || len(code.Routes) > 0 || len(w.Hosts) > 0:
		return false
	case w.Split.Stable == "":
		return own != "" && (d.c.Scope != nil || checkFree(otherHosts, d.listTaken()) != nil)
	}
	return had != "" && code.PrefersPrivate && w.FollowsFile
}

package plan

// Exposure says why a Worker gets all other hosts, though its project asks for no address.
type Exposure string

// The exposures. They are stored, so their values never change.
const (
	// ExposedAlone is only in stored tables. It lasts until the Worker is deployed again, or
	// another one gets an address.
	ExposedAlone Exposure = "alone"
	// ExposedBefore is that of a Worker that was public before its project said so. If it does
	// not follow its Wrangler file, that lasts until the user chooses.
	ExposedBefore Exposure = "before"
	// ExposedOnRequest is that of a Worker that was deployed with --host '*'.
	ExposedOnRequest Exposure = "on-request"
)

// limitExposure makes a Worker private if its project asks for no address, unless --host may have
// given it one. Cloudflare gives such a Worker none, so it rarely checks its callers, and any
// visitor could use it.
func (d *draft) limitExposure(code *Code) {
	w := d.Worker
	switch {
	case d.c.Over != nil && code.Hosts == nil && !code.PrefersPrivate:
		return // the editor has no Wrangler file, so the last one still counts
	case !code.PrefersPrivate || w.Private || len(w.Hosts) > 0:
		w.Exposed = ""
	case code.Hosts != nil:
		w.Exposed = ExposedOnRequest
	case w.Split.Stable == "":
		w.Private = true
	case w.FollowsFile || w.Exposed == ExposedAlone:
		w.Private, w.Exposed = true, ""
		d.warn("%s is now private, because it has workers_dev = false and no routes; if visitors "+
			"need it, deploy it with --host '*'", w.Name)
	case w.Exposed != ExposedOnRequest:
		w.Exposed = ExposedBefore
		d.warn("%s is public despite workers_dev = false, because it keeps its address; deploy "+
			"it with --host %s to make it private, or with --host '*' to confirm that it is public",
			w.Name, NoHost)
	}
}

// hideExposed makes the Worker private that was public only because it was alone.
func (d *draft) hideExposed() {
	for name, other := range d.table.Workers {
		if name != d.Worker.Name && other.Exposed == ExposedAlone && other.HasAddress() {
			d.Hides = name
			d.warn("%s is now private: it has workers_dev = false, and was public only while no "+
				"other Worker had an address; if visitors need it, deploy it with a --host", name)
		}
	}
}

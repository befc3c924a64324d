package plan

// Exposure says why a Worker gets all other hosts, though its project asks for no address.
type Exposure string

// The exposures. They are stored, so their values never change.
const (
	// ExposedAlone lasts until another Worker gets an address.
	ExposedAlone Exposure = "alone"
	// ExposedBefore is that of a Worker that was public before the setting was known.
	ExposedBefore Exposure = "before"
	// ExposedOnRequest is that of a Worker that was deployed with --host '*'.
	ExposedOnRequest Exposure = "on-request"
)

// limitExposure makes a new Worker private if its project asks for no address. Cloudflare gives
// such a Worker none, so it rarely checks its callers, and any visitor could use it.
//
// Scripts for 0.3.0 rely on two exceptions: a lone Worker is public, and an existing one keeps its
// address. A cluster with the mark has only the second.
func (d *draft) limitExposure(code *Code) {
	w := d.Worker
	isNew := w.Split.Stable == ""
	switch {
	case d.c.Over != nil && code.Hosts == nil && !code.PrefersPrivate:
		return // the editor has no Wrangler file, so the last one still counts
	case !code.PrefersPrivate || w.Private || len(w.Hosts) > 0:
		w.Exposed = ""
	case code.Hosts != nil:
		w.Exposed = ExposedOnRequest
	case isNew && (d.c.Marked || d.hasPublicWorker()):
		w.Private = true
	case isNew || w.Exposed == ExposedAlone:
		w.Exposed = ExposedAlone
		d.warn("%s is public despite workers_dev = false, until another Worker gets an address; "+
			"to make it private now, deploy it with --host %s", w.Name, NoHost)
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

func (d *draft) hasPublicWorker() bool {
	for _, w := range d.table.Workers {
		if w.HasAddress() {
			return true
		}
	}
	return false
}

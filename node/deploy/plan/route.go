package plan

import (
	"fmt"
	"hash/fnv"
	"slices"
	"strings"
)

// Bucket returns a number from 0 to 99 for an object or a version key. What has a bucket below
// Split.Percent gets Split.Next. So a higher percentage moves nothing back. All processes must
// agree on the number, so the function never changes.
func Bucket(parts ...string) int {
	h := fnv.New64a()
	for _, p := range parts {
		_, _ = h.Write([]byte(p)) // a hash does not fail
		_, _ = h.Write([]byte{0})
	}
	x := h.Sum64() // keys that differ only at the end need the mixing
	x = (x ^ x>>33) * 0xff51afd7ed558ccd
	return int((x ^ x>>33) % 100)
}

// TakesNext reports whether a bucket gets the next version.
func (s Split) TakesNext(bucket int) bool { return s.Next != "" && bucket < s.Percent }

// Host returns a host as tables have it: in lower case, without a port or a final dot.
func Host(s string) string {
	if i := strings.LastIndexByte(s, ':'); i > strings.LastIndexByte(s, ']') {
		s = s[:i]
	}
	return strings.ToLower(strings.TrimSuffix(s, "."))
}

func isHost(s string) bool {
	if inner, ok := strings.CutPrefix(s, "["); ok {
		return strings.TrimLeft(inner, "0123456789abcdef:.") == "]"
	}
	return len(s) <= 253 &&
		!slices.ContainsFunc(strings.Split(s, "."), func(l string) bool { return !isName(l) })
}

// NoHost in place of a Worker's hosts makes it private.
const NoHost = "none"

// IsNoHost reports whether a host, as a user has typed it, is NoHost.
func IsNoHost(given string) bool { return strings.EqualFold(strings.TrimSpace(given), NoHost) }

// IsDefault reports whether w gets the requests for hosts that no Worker has.
func (w *Worker) IsDefault() bool { return len(w.Hosts) == 0 && !w.Private && w.Split.Stable != "" }

func (w *Worker) setHosts(hosts []string) error {
	if w.Hosts, w.Private = nil, slices.ContainsFunc(hosts, IsNoHost); w.Private {
		if len(hosts) > 1 {
			return fmt.Errorf("--host %s excludes other hosts; give one or the other", NoHost)
		}
		return nil
	}
	for _, given := range hosts {
		h := strings.ToLower(strings.TrimSuffix(strings.TrimSpace(given), "."))
		if !isHost(h) {
			return fmt.Errorf("%.100q is not a host name; give a name such as chat.example.com, "+
				"in ASCII, without scheme, port, path or *", given)
		}
		w.Hosts = append(w.Hosts, h)
	}
	slices.Sort(w.Hosts)
	if w.Hosts = slices.Compact(w.Hosts); len(w.Hosts) > MaxHosts {
		return fmt.Errorf("a Worker has at most %d hosts", MaxHosts)
	}
	return nil
}

// HasAddress reports whether any request of the web port can reach w.
func (w *Worker) HasAddress() bool { return len(w.Hosts) > 0 || w.IsDefault() }

// setAddress holds that each request has at most one Worker.
func (d *draft) setAddress(code *Code) error {
	w := d.Worker
	if code.Hosts != nil {
		if err := w.setHosts(*code.Hosts); err != nil {
			return err
		}
	}
	if d.dev { // the switch takes the port from the others
		w.Private, w.Exposed = w.Private && code.Hosts != nil, ""
		return nil
	}
	if d.limitExposure(code); w.Private {
		return nil
	}
	for _, name := range keys(d.table.Workers) {
		switch other := d.table.Workers[name]; {
		case name == w.Name || !other.HasAddress():
		case other.Exposed == ExposedAlone:
			d.Hides = name
			d.warn("%s is now private: it has workers_dev = false, and was public only while no "+
				"other Worker had an address; if visitors need it, deploy it with a --host", name)
		case len(w.Hosts) == 0 && other.IsDefault():
			return fmt.Errorf("the Worker %s gets the requests of all other hosts; give one of "+
				"the two a --host, or --host %s if only bindings should reach it", name, NoHost)
		default:
			for _, h := range w.Hosts {
				if slices.Contains(other.Hosts, h) {
					return fmt.Errorf("the Worker %s has the host %s; first deploy that one with "+
						"another --host", name, h)
				}
			}
		}
	}
	return nil
}

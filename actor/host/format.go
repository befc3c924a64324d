package host

import (
	"errors"

	"github.com/ringfence/ringfence/ring"
)

// hasFormat reports whether every member reads f, so that records of that format may be written.
func (h *Host) hasFormat(f ring.Format) bool { return h.opts.CheckFormat(f) == nil }

// CheckFormat implements seam.Formats.
func (b *instance) CheckFormat(f ring.Format) error { return b.s.h.opts.CheckFormat(f) }

var errOldMember = errors.New("a member may run an older version; update all nodes first")

// askDeprecated is the CheckFormat of options that have only the deprecated callbacks.
func (o *Options) askDeprecated(f ring.Format) error {
	switch {
	case f == ring.FormatTimes && o.NewFormats != nil && !o.NewFormats(),
		f >= ring.Format030 && o.NewWork != nil && !o.NewWork():
		return errOldMember
	case f == ring.Format020 && o.AllowWork != nil:
		return o.AllowWork()
	}
	return nil
}

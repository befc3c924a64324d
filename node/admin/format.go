package admin

import "github.com/ringfence/ringfence/ring"

// hasFormat reports whether every member is known to read f.
func (a *Admin) hasFormat(f ring.Format) bool {
	if a.cfg.CheckFormat != nil {
		return a.cfg.CheckFormat(f) == nil
	}
	return f <= ring.Format030 && a.cfg.NewWork != nil && a.cfg.NewWork()
}

// lacksFormat is the opposite of hasFormat, except that it is false if nobody tracks formats.
func (a *Admin) lacksFormat(f ring.Format) bool {
	return (a.cfg.CheckFormat != nil || a.cfg.NewWork != nil) && !a.hasFormat(f)
}

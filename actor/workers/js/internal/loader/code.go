package loader

import (
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor/workers/compat"
)

// Limits of the code of one Worker.
const (
	MaxCode    = 16 << 20 // bytes of all modules and their names
	MaxModules = 10_000
	MaxEnv     = 1 << 20 // bytes, encoded
	MaxFlags   = 256
	MaxTails   = 16
)

// Code is what a program passes to a loader.
type Code struct {
	Compat  compat.Settings
	Main    string
	Modules []Module
	Env     []byte   // encoded
	Tails   []string // the addresses of services
	Limits  Limits
}

// Module is one entry of the field modules.
type Module struct {
	Name   string
	Kind   string // js, cjs, text, data, json or py; empty for a bare string
	Source []byte
}

// Limits apply to one call. A zero field sets no limit.
type Limits struct {
	CPU         time.Duration
	SubRequests int // negative: none is allowed
}

// Within returns the lower of each limit.
func (l Limits) Within(outer Limits) Limits {
	return Limits{lower(l.CPU, outer.CPU), lower(l.SubRequests, outer.SubRequests)}
}

func lower[T time.Duration | int](a, b T) T {
	if a == 0 || b == 0 {
		return a + b
	}
	return min(a, b)
}

// Refusal is the exception for code that is not accepted. Where workerd refuses the same, it has
// workerd's text.
type Refusal struct{ Name, Message string }

func refuse(name, format string, args ...any) *Refusal {
	return &Refusal{name, fmt.Sprintf(format, args...)}
}

// Size returns the bytes of the modules.
func (c *Code) Size() (n int) {
	for _, m := range c.Modules {
		n += len(m.Name) + len(m.Source)
	}
	return n
}

// Check returns nil if the code is acceptable. It never reads a source: only the child may do that.
func (c *Code) Check(now time.Time) *Refusal {
	if len(c.Modules) == 0 {
		return refuse("TypeError", "Dynamic Worker code must contain at least one module.")
	}
	for _, m := range c.Modules {
		if r := m.check(); r != nil {
			return r
		}
	}

	date, err := time.Parse(time.DateOnly, c.Compat.Date)
	switch {
	case c.Size() > MaxCode:
		return refuse("Error", "Dynamic Worker code size (%d bytes) exceeds the maximum allowed "+
			"size of %d bytes.", c.Size(), MaxCode)
	case err != nil:
		return refuse("Error", "Invalid compatibility date: %s", c.Compat.Date)
	case c.Compat.Date > compat.LatestDate && date.After(now.AddDate(0, 0, 1)):
		return refuse("Error", "Can't set compatibility date in the future: %s", c.Compat.Date)
	case len(c.Env) > MaxEnv:
		return refuse("Error", "Dynamic Worker env size (%d bytes) exceeds the maximum allowed "+
			"size of %d bytes.", len(c.Env), MaxEnv)
	case len(c.Modules) > MaxModules:
		return refuseCount("modules", MaxModules)
	case len(c.Compat.Flags) > MaxFlags:
		return refuseCount("compatibility flags", MaxFlags)
	case len(c.Tails) > MaxTails:
		return refuseCount("tails", MaxTails)
	}
	return nil
}

func refuseCount(what string, limit int) *Refusal {
	return refuse("RangeError", "cannot load the Worker: it has more than %d %s; pass fewer", limit,
		what)
}

func (m Module) check() *Refusal {
	const text = "Module name must end with '.js' or '.py' (or the content must be an object " +
		"indicating the type explicitly). Got: %s"
	switch ext := path.Ext(m.Name); {
	case m.Kind == "py" || m.Kind == "" && ext == ".py":
		return refuse("TypeError", `Module "%s" is a Python module, but the main module isn't a `+
			"Python module.", m.Name)
	case m.Kind != "" || ext == ".js":
		return nil
	case slices.Contains([]string{".ts", ".tsx", ".jsx"}, ext):
		return refuse("TypeError", text+". If you're trying to load TypeScript, bundle it first "+
			"with '@cloudflare/worker-bundler' and pass the generated JavaScript modules.", m.Name)
	}
	return refuse("TypeError", text, m.Name)
}

// Gather moves all sources into one buffer, and returns it.
func (c *Code) Gather() []byte {
	all := make([]byte, 0, c.Size())
	for i, m := range c.Modules {
		all = append(all, m.Source...)
		c.Modules[i].Source = all[len(all)-len(m.Source):]
	}
	return all
}

package assets

import (
	"runtime"
	"sync"
	"weak"

	"github.com/ringfence/ringfence/actor/workers/program"
)

var compiled sync.Map // *Rules, by weak.Pointer[program.AssetRules]

// LoadRules returns the rules of a, or nil. They are compiled at first use, and kept as long as a.
func LoadRules(a *program.Assets) *Rules {
	if a.Rules == nil {
		return nil
	}
	key := weak.Make(a.Rules)
	rules, known := compiled.Load(key)
	if !known {
		if rules, known = compiled.LoadOrStore(key, compileRules(a.Rules)); !known {
			runtime.AddCleanup(a.Rules, compiled.Delete, any(key))
		}
	}
	return rules.(*Rules)
}

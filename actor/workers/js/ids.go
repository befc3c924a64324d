package js

import (
	"crypto/rand"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/ids"
)

func (v *version) idFuncs() map[string]engine.Func {
	of := func(f func(*ids.Class, string) (string, error)) engine.Func {
		return func(a engine.Args) (any, error) {
			s, err := f(v.ids[a.Text(0)], a.Text(1))
			if err != nil {
				return nil, engine.Throw("TypeError", "%v", err)
			}
			return s, nil
		}
	}
	return map[string]engine.Func{
		"keyOfText": of((*ids.Class).Key),
		"keyOfName": of(func(c *ids.Class, name string) (string, error) {
			return c.Named(name),
				nil
		}),
		"textOfKey": of(func(c *ids.Class, key string) (string, error) { return c.Text(key), nil }),
		"uniqueKey": of(func(c *ids.Class, _ string) (string, error) {
			var random [23]byte
			rand.Read(random[:]) // never fails
			return c.Unique(random), nil
		}),
	}
}

package tenure

import "github.com/ringfence/ringfence/actor"

// Find returns an object's activation, or nil if there is none.
func (t *Tenure) Find(id actor.ID) *Activation {
	if o := t.objects.find(id); o != nil {
		return o.act
	}
	return nil
}

package contents

import (
	"slices"

	"github.com/ringfence/ringfence/actor/host/work"
)

// matchesWork is work.Object.Matches apart from the derived index. The host adds that entry to an
// object of an older export, and a repeated import would then take the object for another.
func (o *Object) matchesWork(c work.Contents, first bool) (bool, error) {
	have, err := o.Work.Indexes()
	if err != nil {
		return false, err
	}
	isDerived := func(e work.IndexEntry) bool { return e.Index == o.DerivedIndex }
	if i := slices.IndexFunc(have, isDerived); i >= 0 {
		c.Indexes = append(slices.DeleteFunc(slices.Clone(c.Indexes), isDerived), have[i])
	}
	return o.Work.Matches(&c, first)
}

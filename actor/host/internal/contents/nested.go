package contents

import (
	"slices"

	"github.com/ringfence/ringfence/store/shard"
)

// nestedKey returns the key of a facet's record. name begins with the facet's path.
func (o *Object) nestedKey(name string) []byte {
	return append(shard.RecordPrefix(o.Work.ID.Class, o.Work.ID.Key), name...)
}

// nestedRangesOf returns the range in which c says what pages the facets have, if there is one. The
// ranges of an object's parts leave no gap, because a whole facet could lie in it.
func (o *Object) nestedRangesOf(c *Content) []shard.ObjectRange {
	_, in := shard.NestedRanges(o.Work.ID.Class, o.Work.ID.Key)
	n := len(c.NestedPages)
	endsPages := !c.MorePages && (!c.Follows || c.NewPages || len(c.Pages) > 0)
	if n == 0 && !endsPages {
		return nil
	}

	if n > 0 && c.NestedFrom != "" {
		in.Start = o.nestedKey(c.NestedFrom)
	}
	if n > 0 && c.MorePages {
		in.End = o.nestedKey(c.NestedPages[n-1].Key + "\x00")
	}
	return []shard.ObjectRange{in}
}

// listNestedPages lists at least limit pages of facets, if there are that many. It omits the
// facets' sizes, which no export has.
func (o *Object) listNestedPages(start, end []byte, limit int) (pages []shard.Write, _ error) {
	step := max(limit, fewKeys)
	for len(pages) < limit {
		ws, err := o.Work.List(start, end, step)
		if err != nil {
			return nil, err
		}
		for _, w := range ws {
			if _, isPage := shard.PageName(w.Key); isPage {
				pages = append(pages, w)
			}
		}
		if len(ws) < step {
			break
		}
		start = slices.Concat(ws[step-1].Key, []byte{0})
	}
	return pages, nil
}

package mirror

import (
	"github.com/ringfence/ringfence/store/shard"
)

// window has slots of a database that were read ahead. The pages of a table are mostly in order,
// and one scan costs much less than a lookup of each.
type window struct {
	start  int
	values [][]byte // nil where nothing is stored
}

const (
	minWindow = 2 // the slots of one page
	maxWindow = 256
)

// read returns a key of the database's pages.
func (d *database) read(name string) ([]byte, bool, error) {
	slot, ok := slotOf([]byte(name))
	if !ok {
		return d.reader.Get(append(shard.PagePrefix(d.id.Class, d.id.Key), name...))
	}

	w := &d.ahead
	if gap := slot - w.start - len(w.values); slot < w.start || gap >= 0 {
		size := minWindow
		if gap >= 0 && gap <= minWindow {
			size = min(maxWindow, max(size, 2*len(w.values)))
		}
		if err := d.readAhead(slot, size); err != nil {
			return nil, false, err
		}
	}
	value := w.values[slot-w.start]
	return value, value != nil, nil
}

func (d *database) readAhead(start, size int) error {
	d.ahead = window{start, make([][]byte, size)}
	return d.reader.Scan(d.slotKey(start), d.slotKey(start+size), false, func(key, value []byte) bool {
		name, _ := shard.PageName(key)
		if slot, ok := slotOf(name); ok {
			d.ahead.values[slot-start] = append([]byte{}, value...)
		}
		return true
	})
}

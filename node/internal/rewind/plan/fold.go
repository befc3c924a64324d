package plan

import (
	"bytes"

	"github.com/ringfence/ringfence/actor/host/parts"
	"github.com/ringfence/ringfence/store/shard"
)

// A restore point may fall into the fold of a large event, which then has happened. The copy
// applies the parts that were left. Only the end of the backup's writes tells which those are, so
// they are read a second time. To keep all parts until then would take as much room as the object's
// history.

func (c *Copy) partPrefix() []byte { return shard.PartKey(c.from.Class, c.from.Key, nil) }

func (c *Copy) notePart(w *shard.Write) {
	if w.Delete {
		delete(c.parts, string(w.Key))
	} else {
		c.parts[string(w.Key)] = true
	}
}

// Unfolded returns the range of the keys whose writes AddParts needs, or nil if it needs none. Call
// it after the last Add.
func (c *Copy) Unfolded() []shard.ObjectRange {
	record := c.records[string(shard.ImportKey(c.from.Class, c.from.Key))]
	stage, ok := parts.Committed(c.from, string(record))
	if !ok {
		return nil
	}

	for key := range c.parts {
		if of, _ := parts.StageOf([]byte(key)); of == stage {
			return []shard.ObjectRange{stage.Range()}
		}
	}
	return nil
}

// AddParts takes the next writes of the backup to the keys that Unfolded has named.
func (c *Copy) AddParts(stored []shard.Write) error {
	for _, part := range stored {
		if part.Delete || !bytes.HasPrefix(part.Key, c.partPrefix()) || !c.parts[string(part.Key)] {
			continue
		}

		ws, err := parts.Decode(c.from, part.Value)
		if err == nil {
			err = c.Add(ws)
		}
		if err != nil {
			return err
		}
		delete(c.parts, string(part.Key))
	}
	return nil
}

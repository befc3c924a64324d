package host

import (
	"encoding/json"

	"github.com/ringfence/ringfence/actor/host/quarantine"
	"github.com/ringfence/ringfence/store/shard"
)

// A remark is a small record that the owner of a shard leaves for the next one. It is stored as the
// crash record of a class that cannot exist, with JSON in the place of the method. So a restore
// drops it.

// The kinds of remarks, with what names each.
const (
	remarkInquiry = "/inquiry" // "shard"
	remarkCalls   = "/calls"   // the object
	remarkSynced  = "/synced"  // the class and the method
)

func isRemark(class string) bool { return class[0] == '/' }

// remarkWrite returns the write that stores a remark, or deletes it if value is nil.
func remarkWrite(kind, name string, value any) shard.Write {
	w := shard.Write{Key: shard.CrashKey(kind, name), Delete: value == nil}
	if value != nil {
		text, _ := json.Marshal(value) // remarks have only strings and numbers
		w.Value = quarantine.Record{Method: string(text)}.Encode()
	}
	return w
}

// remark is a remark as it was read.
type remark struct{ kind, name, text string }

func (m remark) decode(into any) bool { return json.Unmarshal([]byte(m.text), into) == nil }

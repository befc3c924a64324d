package shard

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"time"
)

// Keys in the alarm index are kind ‖ time ‖ class ‖ 0 ‖ key, with empty values. The time is always
// positive, and is stored as big-endian Unix milliseconds so that alarms sort by time.

const alarmHead = 1 + 8

// AlarmKey returns the alarm index key for an object's alarm. at must be positive, and neither
// class nor key may contain NUL.
func AlarmKey(at int64, class, key string) []byte {
	b := make([]byte, 0, alarmHead+len(class)+1+len(key))
	b = binary.BigEndian.AppendUint64(append(b, kindAlarm), uint64(at))
	b = append(append(b, class...), 0)
	return append(b, key...)
}

// IsAlarmKey reports whether key belongs to the alarm index.
func IsAlarmKey[T string | []byte](key T) bool { return len(key) > 0 && key[0] == kindAlarm }

// ParseAlarmKey parses an [AlarmKey]. ok is false for any other key.
func ParseAlarmKey(b []byte) (at int64, class, key string, ok bool) {
	if len(b) < alarmHead || b[0] != kindAlarm {
		return 0, "", "", false
	}
	t := binary.BigEndian.Uint64(b[1:])
	c, k, found := bytes.Cut(b[alarmHead:], []byte{0})
	if !found || t == 0 || t > math.MaxInt64 || len(c) == 0 || len(k) == 0 ||
		bytes.IndexByte(k, 0) >= 0 {
		return 0, "", "", false
	}
	return int64(t), string(c), string(k), true
}

// FailedDue is the time under which failed alarms are indexed. It is later than any time that can
// be set, so failed alarms sort after all other entries, by class and key.
const FailedDue = 1 << 62

// AlarmRange returns the alarm index's key range, excluding failed alarms.
func AlarmRange() (start, end []byte) { return []byte{kindAlarm}, AlarmKey(FailedDue, "", "") }

// CrashKey returns the key recording that an object may have crashed its owner's process: kind ‖
// class ‖ 0 ‖ key. These keys share one range, so a new owner finds them all with a short scan.
func CrashKey(class, key string) []byte { return makeNamed(kindCrash, class, key) }

// ParseCrashKey parses a [CrashKey]. ok is false for any other key.
func ParseCrashKey(b []byte) (class, key string, ok bool) { return parseNamed(kindCrash, b) }

func makeNamed(kind byte, class, key string) []byte {
	b := append(make([]byte, 0, 2+len(class)+len(key)), kind)
	return append(append(append(b, class...), 0), key...)
}

// parseNamed parses kind ‖ class ‖ 0 ‖ key.
func parseNamed(kind byte, b []byte) (class, key string, ok bool) {
	if len(b) == 0 || b[0] != kind {
		return "", "", false
	}
	c, k, found := bytes.Cut(b[1:], []byte{0})
	return string(c), string(k), found && len(c) > 0 && len(k) > 0 && bytes.IndexByte(k, 0) < 0
}

// CrashRange returns the range containing every [CrashKey].
func CrashRange() (start, end []byte) { return []byte{kindCrash}, []byte{kindCrash + 1} }

// FetchedKey returns the key recording that an object was fetched from another cluster: kind ‖
// class ‖ 0 ‖ key. It is not a [MetaKey], because it must survive deleting all the object's
// records.
func FetchedKey(class, key string) []byte { return makeNamed(kindFetched, class, key) }

// StateKey returns the key recording the highest state version stored by any of a class's objects
// in this shard. If the key is absent, none of them has stored a version.
func StateKey(class string) []byte { return append([]byte{kindState}, class...) }

// ParseStateKey returns the class in a [StateKey]. ok is false for any other key.
func ParseStateKey(b []byte) (class string, ok bool) {
	if len(b) < 2 || b[0] != kindState {
		return "", false
	}
	return string(b[1:]), true
}

// StateRange returns the range containing every [StateKey].
func StateRange() (start, end []byte) { return []byte{kindState}, []byte{kindState + 1} }

// ReceiptKey returns the key for a slot holding the receipt for an operator's change: kind ‖ slot,
// with slot in big-endian order.
func ReceiptKey(slot uint16) []byte {
	return binary.BigEndian.AppendUint16([]byte{kindReceipt}, slot)
}

// ReceiptRange returns the range containing every [ReceiptKey].
func ReceiptRange() (start, end []byte) { return []byte{kindReceipt}, []byte{kindReceipt + 1} }

// ImportKey returns the key recording that an object is only partly imported: kind ‖ class ‖ 0 ‖
// key. Its value names the import. These keys share one range, so a new owner finds them all with a
// short scan.
func ImportKey(class, key string) []byte { return makeNamed(kindImport, class, key) }

// ParseImportKey parses an [ImportKey]. ok is false for any other key.
func ParseImportKey(b []byte) (class, key string, ok bool) { return parseNamed(kindImport, b) }

// ImportRange returns the range containing every [ImportKey].
func ImportRange() (start, end []byte) { return []byte{kindImport}, []byte{kindImport + 1} }

// IsShared reports whether key belongs to the shard as a whole, even though individual objects'
// events write it.
func IsShared[T string | []byte](key T) bool {
	return len(key) > 0 && (key[0] == kindAlarm || key[0] == kindState || key[0] == kindReceipt ||
		key[0] == kindImport || key[0] == kindRewind ||
		kindPost <= key[0] && key[0] <= kindPart)
}

// AppendVersion appends an encoded state version to b.
func AppendVersion(b []byte, v int) []byte { return binary.AppendUvarint(b, uint64(v)) }

// DecodeVersion decodes a state version. ok is false unless b contains exactly one.
func DecodeVersion(b []byte) (v int, ok bool) {
	u, n := binary.Uvarint(b)
	return int(u), n > 0 && n == len(b) && u > 0 && u <= math.MaxInt32
}

// DescribeKey returns a human-readable description of a key in a shard's state.
func DescribeKey(key []byte) string {
	if at, class, k, ok := ParseAlarmKey(key); at == FailedDue {
		return fmt.Sprintf("the index of failed alarms, of %s/%s", class, k)
	} else if ok {
		return fmt.Sprintf("the index of alarms, of %s/%s at %s",
			class, k, time.UnixMilli(at).UTC().Format(time.RFC3339))
	}
	if text := describeWork(key); text != "" {
		return text
	}
	if class, k, ok := ParseCrashKey(key); ok {
		return fmt.Sprintf("the record of crashes of %s/%s", class, k)
	}
	if class, ok := ParseStateKey(key); ok {
		return fmt.Sprintf("the highest state version of class %s", class)
	}
	if class, k, ok := ParseImportKey(key); ok {
		return fmt.Sprintf("the record of the unfinished import of %s/%s", class, k)
	}
	if class, k, ok := ParseRewindKey(key); ok {
		return fmt.Sprintf("the record of the unfinished rewind of %s/%s", class, k)
	}
	if class, k, _, ok := ParsePartKey(key); ok {
		return fmt.Sprintf("a part of a large event of %s/%s", class, k)
	}
	if class, k, ok := ParseHoldKey(key); ok {
		return describeHold(class, k)
	}
	if len(key) == 0 {
		return "the empty key"
	}
	if key[0] == kindReceipt {
		return fmt.Sprintf("receipt %x of an operator's change", key[1:])
	}
	if key[0] == kindSystem {
		return fmt.Sprintf("the record %q of the system shard", key[1:])
	}
	class, rest, ok := bytes.Cut(key[1:], []byte{0})
	if object, item, more := bytes.Cut(rest, []byte{0}); ok && more {
		switch key[0] {
		case kindObject:
			return fmt.Sprintf("key %q of %s/%s", item, class, object)
		case kindMeta:
			n := NestingLen(item)
			owner := fmt.Sprintf("%s/%s", class, object)
			_, path := SplitNested("\x00" + string(item[:max(n-1, 0)]))
			for _, name := range path {
				owner = fmt.Sprintf("facet %q of %s", name, owner)
			}
			if name, ok := PageName(key); ok {
				return fmt.Sprintf("page %x of %s", name, owner)
			}
			return fmt.Sprintf("record %x of %s", item[n:], owner)
		}
	}
	return fmt.Sprintf("key %x", key)
}

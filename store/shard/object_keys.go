package shard

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"time"
)

// A key in the index of alarms is kind ‖ time ‖ class ‖ 0 ‖ key. Its value is empty. The time is in
// milliseconds since 1970, big endian, so alarms are sorted by time. It is always positive.

const alarmHead = 1 + 8

// AlarmKey returns the key of an object's alarm in the index. at must be positive, and neither
// class nor key may contain NUL.
func AlarmKey(at int64, class, key string) []byte {
	b := make([]byte, 0, alarmHead+len(class)+1+len(key))
	b = binary.BigEndian.AppendUint64(append(b, kindAlarm), uint64(at))
	b = append(append(b, class...), 0)
	return append(b, key...)
}

// IsAlarmKey reports whether key belongs to the index of alarms.
func IsAlarmKey[T string | []byte](key T) bool { return len(key) > 0 && key[0] == kindAlarm }

// ParseAlarmKey returns the parts of a key that AlarmKey made. ok is false for any other key.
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

// FailedDue is the time of a failed alarm in the index. It is later than any time that can be set,
// so failed alarms follow all other entries, in the order of their classes and keys.
const FailedDue = 1 << 62

// AlarmRange returns the range of the index of alarms, without the failed ones.
func AlarmRange() (start, end []byte) { return []byte{kindAlarm}, AlarmKey(FailedDue, "", "") }

// CrashKey returns the key of the record about an object that may have crashed its owner's process:
// kind ‖ class ‖ 0 ‖ key. All these records are in one range, so a new owner finds them with one
// short scan.
func CrashKey(class, key string) []byte { return makeNamed(kindCrash, class, key) }

// ParseCrashKey returns the parts of a key that CrashKey made. ok is false for any other key.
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

// CrashRange returns the range of the keys that CrashKey makes.
func CrashRange() (start, end []byte) { return []byte{kindCrash}, []byte{kindCrash + 1} }

// FetchedKey returns the key of the record that an object came from another cluster: kind ‖ class ‖
// 0 ‖ key. It is not a MetaKey, because it must survive when all records about the object are
// deleted.
func FetchedKey(class, key string) []byte { return makeNamed(kindFetched, class, key) }

// StateKey returns the key of a class's record. The record is the highest state version that any
// object of the class has stored in this shard. If there is no record, no object of the class has a
// version of its own.
func StateKey(class string) []byte { return append([]byte{kindState}, class...) }

// ParseStateKey returns the class in a key that StateKey made. ok is false for any other key.
func ParseStateKey(b []byte) (class string, ok bool) {
	if len(b) < 2 || b[0] != kindState {
		return "", false
	}
	return string(b[1:]), true
}

// StateRange returns the range of the keys that StateKey makes.
func StateRange() (start, end []byte) { return []byte{kindState}, []byte{kindState + 1} }

// ReceiptKey returns the key of one slot for receipts of operators' changes: kind ‖ slot, which is
// big endian.
func ReceiptKey(slot uint16) []byte {
	return binary.BigEndian.AppendUint16([]byte{kindReceipt}, slot)
}

// ReceiptRange returns the range of the keys that ReceiptKey makes.
func ReceiptRange() (start, end []byte) { return []byte{kindReceipt}, []byte{kindReceipt + 1} }

// ImportKey returns the key of the record that an import has stored only a part of an object: kind
// ‖ class ‖ 0 ‖ key. The value names the import. All these records are in one range, so a new owner
// finds them with one short scan.
func ImportKey(class, key string) []byte { return makeNamed(kindImport, class, key) }

// ParseImportKey returns the parts of a key that ImportKey made. ok is false for any other key.
func ParseImportKey(b []byte) (class, key string, ok bool) { return parseNamed(kindImport, b) }

// ImportRange returns the range of the keys that ImportKey makes.
func ImportRange() (start, end []byte) { return []byte{kindImport}, []byte{kindImport + 1} }

// IsShared reports whether key belongs to the whole shard although events of single objects write
// it.
func IsShared[T string | []byte](key T) bool {
	return len(key) > 0 && (key[0] == kindAlarm || key[0] == kindState || key[0] == kindReceipt ||
		key[0] == kindImport || key[0] == kindRewind ||
		kindPost <= key[0] && key[0] <= kindPart)
}

// AppendVersion appends the stored form of a version.
func AppendVersion(b []byte, v int) []byte { return binary.AppendUvarint(b, uint64(v)) }

// DecodeVersion decodes a version. ok is false if b is not exactly one version.
func DecodeVersion(b []byte) (v int, ok bool) {
	u, n := binary.Uvarint(b)
	return int(u), n > 0 && n == len(b) && u > 0 && u <= math.MaxInt32
}

// DescribeKey returns a human-readable description of a key of a shard's state.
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
			if name, ok := PageName(key); ok {
				return fmt.Sprintf("page %x of %s/%s", name, class, object)
			}
			return fmt.Sprintf("record %x of %s/%s", item, class, object)
		}
	}
	return fmt.Sprintf("key %x", key)
}

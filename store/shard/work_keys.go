package shard

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"time"
)

// The keys in this file duplicate information from per-object records, so that an owner can read it
// for a whole shard in one scan. Any batch that writes such a record also writes the matching keys.

// DueKey returns an alarm index key for scheduled work other than an alarm: AlarmKey ‖ 0 ‖ part.
func DueKey(at int64, class, key, part string) []byte {
	return AlarmKey(at, class, key+"\x00"+part)
}

// DueKey parts for sweeps, which remove host records without running any code.
const (
	PartReceipts = "r" // an expired object's receipts
	PartHashes   = "k" // see MetaHashes
)

// IsSweep reports whether a [DueKey]'s part denotes a sweep.
func IsSweep(part string) bool { return part == PartReceipts || part == PartHashes }

// ParseDueKey parses a [DueKey] or an [AlarmKey]. part is empty for an alarm.
func ParseDueKey(b []byte) (at int64, class, key, part string, ok bool) {
	if len(b) < alarmHead || b[0] != kindAlarm {
		return 0, "", "", "", false
	}
	t := binary.BigEndian.Uint64(b[1:])
	c, rest, _ := bytes.Cut(b[alarmHead:], []byte{0})
	k, p, hasPart := bytes.Cut(rest, []byte{0})
	if t == 0 || t > math.MaxInt64 || len(c) == 0 || len(k) == 0 || hasPart && len(p) == 0 {
		return 0, "", "", "", false
	}
	return int64(t), string(c), string(k), string(p), true
}

// PostKey returns a key for tracking the messages that an object has sent: kind ‖ class ‖ 0 ‖ key ‖
// 0 ‖ name.
func PostKey(class, key string, name []byte) []byte {
	b := make([]byte, 0, len(class)+len(key)+3+len(name))
	return append(appendObject(b, kindPost, class, key), name...)
}

// IsPostKey reports whether key is in PostRange.
func IsPostKey(key []byte) bool { return len(key) > 0 && key[0] == kindPost }

// ParsePostKey parses a [PostKey]. name aliases b.
func ParsePostKey(b []byte) (class, key string, name []byte, ok bool) {
	if !IsPostKey(b) {
		return "", "", nil, false
	}
	c, rest, _ := bytes.Cut(b[1:], []byte{0})
	k, name, ok := bytes.Cut(rest, []byte{0})
	return string(c), string(k), name, ok && len(c) > 0 && len(k) > 0
}

// PostRange returns the range containing every [PostKey].
func PostRange() (start, end []byte) { return []byte{kindPost}, []byte{kindPost + 1} }

// IsMessage reports whether key belongs to a pending message's record.
func IsMessage[T string | []byte](key T) bool {
	record, _, ok := splitRecord(key)
	return ok && record == MetaMessages
}

// IndexPrefix returns the prefix shared by an index's entries: kind ‖ class ‖ 0 ‖ index ‖ 0.
func IndexPrefix(class, index string) []byte { return appendObject(nil, kindIndex, class, index) }

// IndexKey returns the key for an object's entry in an index: IndexPrefix ‖ by ‖ 0 ‖ key. The
// indexed value by may contain NUL, but must not begin with another indexed value followed by NUL.
func IndexKey(class, index string, by []byte, key string) []byte {
	b := make([]byte, 0, len(class)+len(index)+len(by)+len(key)+4)
	b = append(appendObject(b, kindIndex, class, index), by...)
	return append(append(b, 0), key...)
}

// ParseIndexKey parses an [IndexKey]. by aliases b.
func ParseIndexKey(b []byte) (class, index string, by []byte, key string, ok bool) {
	if len(b) == 0 || b[0] != kindIndex {
		return "", "", nil, "", false
	}
	c, rest, _ := bytes.Cut(b[1:], []byte{0})
	name, rest, _ := bytes.Cut(rest, []byte{0})
	last := bytes.LastIndexByte(rest, 0)
	if len(c) == 0 || len(name) == 0 || last <= 0 || last == len(rest)-1 {
		return "", "", nil, "", false
	}
	return string(c), string(name), rest[:last], string(rest[last+1:]), true
}

// UsesKey returns the key recording that a class's objects in this shard may have schedules, an
// expiry or index entries. If the key is absent, the host skips looking for them, so other classes
// pay nothing.
func UsesKey(class string) []byte { return append([]byte{kindUses}, class...) }

// ParseUsesKey returns the class in a [UsesKey].
func ParseUsesKey(b []byte) (class string, ok bool) {
	if len(b) < 2 || b[0] != kindUses {
		return "", false
	}
	return string(b[1:]), true
}

// UsesRange returns the range containing every [UsesKey].
func UsesRange() (start, end []byte) { return []byte{kindUses}, []byte{kindUses + 1} }

// StartedKey returns the key recording that Autostart activated an object: kind ‖ class ‖ 0 ‖ key.
// It is not a [MetaKey], because a deleted object must not be started again.
func StartedKey(class, key string) []byte { return makeNamed(kindStarted, class, key) }

// ParseStartedKey parses a [StartedKey].
func ParseStartedKey(b []byte) (class, key string, ok bool) { return parseNamed(kindStarted, b) }

// describeWork implements DescribeKey for the keys in this file. It returns "" for any other key.
func describeWork(key []byte) string {
	if at, class, k, part, ok := ParseDueKey(key); ok {
		return fmt.Sprintf("the due index, %q of %s/%s at %s",
			part, class, k, time.UnixMilli(at).UTC().Format(time.RFC3339))
	}
	if class, k, name, ok := ParsePostKey(key); ok {
		return fmt.Sprintf("the list of waiting messages, %x of %s/%s", name, class, k)
	}
	if class, index, _, k, ok := ParseIndexKey(key); ok {
		return fmt.Sprintf("the entry of %s/%s in the index %q", class, k, index)
	}
	if class, ok := ParseUsesKey(key); ok {
		return fmt.Sprintf("the record that class %s uses schedules, expiry or indexes", class)
	}
	if class, k, ok := ParseStartedKey(key); ok {
		return fmt.Sprintf("the record that Autostart has activated %s/%s", class, k)
	}
	return ""
}

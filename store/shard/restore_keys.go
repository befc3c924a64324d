package shard

import (
	"encoding/binary"
	"math"
	"time"
)

// RewindKey returns the key of the record that an object is closed for a rewind: kind ‖ class ‖ 0 ‖
// key. All these records are in one range, so a new owner finds them with one short scan.
func RewindKey(class, key string) []byte { return makeNamed(kindRewind, class, key) }

// ParseRewindKey returns the parts of a key that RewindKey made. ok is false for any other key.
func ParseRewindKey(b []byte) (class, key string, ok bool) { return parseNamed(kindRewind, b) }

// RewindRange returns the range of the keys that RewindKey makes.
func RewindRange() (start, end []byte) { return []byte{kindRewind}, []byte{kindRewind + 1} }

// RestoredKey returns the key of the time at which a restore made the shard.
func RestoredKey() []byte { return []byte{kindRestored} }

// AppendRestored appends the stored form of the time of a restore or a rewind: microseconds since
// 1970.
func AppendRestored(b []byte, t time.Time) []byte {
	return binary.AppendUvarint(b, uint64(max(t.UnixMicro(), 1)))
}

// DecodeRestored decodes what AppendRestored made. ok is false if b is not exactly one time.
func DecodeRestored(b []byte) (t time.Time, ok bool) {
	u, n := binary.Uvarint(b)
	return time.UnixMicro(int64(u)), n > 0 && n == len(b) && u > 0 && u <= math.MaxInt64
}

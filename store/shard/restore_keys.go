package shard

import (
	"encoding/binary"
	"math"
	"time"
)

// RewindKey returns the key recording that an object is closed for a rewind: kind ‖ class ‖ 0 ‖
// key. These keys share one range, so a new owner finds them all with a short scan.
func RewindKey(class, key string) []byte { return makeNamed(kindRewind, class, key) }

// ParseRewindKey parses a [RewindKey]. ok is false for any other key.
func ParseRewindKey(b []byte) (class, key string, ok bool) { return parseNamed(kindRewind, b) }

// RewindRange returns the range containing every [RewindKey].
func RewindRange() (start, end []byte) { return []byte{kindRewind}, []byte{kindRewind + 1} }

// RestoredKey returns the key recording when a restore created the shard.
func RestoredKey() []byte { return []byte{kindRestored} }

// AppendRestored appends the time of a restore or rewind, encoded as Unix microseconds.
func AppendRestored(b []byte, t time.Time) []byte {
	return binary.AppendUvarint(b, uint64(max(t.UnixMicro(), 1)))
}

// DecodeRestored decodes a time encoded by [AppendRestored]. ok is false unless b contains exactly
// one.
func DecodeRestored(b []byte) (t time.Time, ok bool) {
	u, n := binary.Uvarint(b)
	return time.UnixMicro(int64(u)), n > 0 && n == len(b) && u > 0 && u <= math.MaxInt64
}

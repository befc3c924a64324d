package shard

import "strings"

// Prefixes for the idempotency keys that Ringfence generates itself. They are stored under
// MetaReply, alongside the keys chosen by callers.
const (
	ScriptKeyPrefix = "ringfence.auto:" // from ringfence.js, since a browser may repeat a request
	CloseKeyPrefix  = "socket.close "   // for a WebSocket close, which two parties may report
)

// IsAutomaticKey reports whether an idempotency key was generated rather than chosen by a caller.
// Its record does not count as the object's data, so listings, exports and imports ignore it.
func IsAutomaticKey(key string) bool {
	return strings.HasPrefix(key, ScriptKeyPrefix) || strings.HasPrefix(key, CloseKeyPrefix)
}

// IsAutomaticRecord is like [IsAutomaticKey], but takes the part of a record's key that follows the
// object's name.
func IsAutomaticRecord(name []byte) bool {
	return len(name) > 0 && name[0] == MetaReply && IsAutomaticKey(string(name[1:]))
}

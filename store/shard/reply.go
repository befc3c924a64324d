package shard

import "strings"

// The product makes idempotency keys of its own, which begin like this. Their records stand among
// those of MetaReply.
const (
	ScriptKeyPrefix = "ringfence.auto:" // ringfence.js, because a browser may repeat a request
	CloseKeyPrefix  = "socket.close "   // a closed WebSocket, which two parties may report
)

// IsAutomaticKey reports whether no caller has chosen an idempotency key. The record of such a key
// is not data of the object: lists, exports and imports ignore it.
func IsAutomaticKey(key string) bool {
	return strings.HasPrefix(key, ScriptKeyPrefix) || strings.HasPrefix(key, CloseKeyPrefix)
}

// IsAutomaticRecord is IsAutomaticKey for what follows the object's name in a key of its records.
func IsAutomaticRecord(name []byte) bool {
	return len(name) > 0 && name[0] == MetaReply && IsAutomaticKey(string(name[1:]))
}

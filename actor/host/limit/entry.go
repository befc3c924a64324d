package limit

// The largest entries that an object may have. Only JavaScript writes such, because package actor
// has smaller limits.
const (
	// MaxKey is far below Cloudflare's 2 MB, because Pebble keeps the first and the last key of
	// each of its files in memory.
	MaxKey = 128 << 10
	// MaxValue holds any string that Cloudflare's 2.2 MB hold, where Latin-1 takes half the bytes
	// of UTF-8. An entry must fit in the smallest batch, and behind 2 MiB in a line of an export.
	MaxValue = 5 << 20
)

package ring

// A Format counts the additions to stored data and to the wire that a build understands. Members
// gossip theirs, and a new kind of record is written only when every member has reached its Format.
// Otherwise a shard could move to an older member, which would misread or drop the record.
//
// Version 0.1.0 has Format 0. Numbers only grow, and a used one keeps its meaning.
type Format uint8

// The formats so far. All additions of one release share a number.
const (
	FormatTimes  Format = 1 // databases with times as SQLite writes them
	FormatClosed Format = 2 // records of objects that are closed for a rewind
	Format020    Format = 3 // schedules, messages, expiry and index entries
	Format030    Format = 4 // holds, intervals, paged receipts and trace contexts
	Format040    Format = 5 // what 0.4.0 adds
	Format050    Format = 6 // what 0.5.0 adds
	Format060    Format = 7 // what 0.6.0 adds
	Format070    Format = 8 // what 0.7.0 adds
)

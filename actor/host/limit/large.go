package limit

// MaxEvent bounds the keys and pages that an event writes between two commits, by Weigh.
const MaxEvent = 1 << 30

// Keys stay in memory while values are in a file. So an entry weighs at least leastWeight, and
// keyWeight times its key. That keeps the memory of an event below a quarter of its weight.
const leastWeight, keyWeight = 512, 8

// Weigh returns how much an entry counts for MaxEvent, given the bytes of its key and its value.
func Weigh(key, value int) int { return max(leastWeight, keyWeight*key, key+value) }

// Disk is the space of the owner's disk, in bytes.
type Disk struct{ Free, Reserve uint64 }

// AdmitsFile reports whether the temporary file of an event may grow from size by more. Below the
// reserve it still gets a share of what is free, because a DELETE rewrites pages.
func (d Disk) AdmitsFile(size, more uint64) bool {
	return d.Free >= d.Reserve+more || size+more <= d.Free/4
}

// AdmitsParts reports whether an event of so many bytes leaves the disk its reserve. The event is
// written twice, and its fold cannot be refused: the object would stay closed.
func (d Disk) AdmitsParts(bytes uint64) bool { return d.Free >= d.Reserve+2*bytes }

// AdmitsDeletion reports whether an event of so many bytes may use the reserve, because it makes
// room. It must leave half of the free space: even the keys that it deletes are written twice.
func (d Disk) AdmitsDeletion(g Growth, bytes uint64) bool {
	return g.Deletes && g.Data <= maxBeside && 4*bytes <= d.Free
}

// IsFilledBy reports whether an event that deletes keys should commit at so many bytes, if it can.
// With more, AdmitsDeletion might refuse it, and each retry too: the disk would stay full.
func (d Disk) IsFilledBy(bytes uint64) bool { return 8*bytes > d.Free }

// AtReserve returns the disk that a replica has at most, if it is short of space.
func (d Disk) AtReserve() Disk { return Disk{min(d.Free, d.Reserve), d.Reserve} }

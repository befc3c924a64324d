package replica

// cachedEntryBytes is the memory of an entry besides its data.
const cachedEntryBytes = 160

// cacheAfter lets the tail grow to spare bytes of memory for the entries after an index.
func (l *LogStore) cacheAfter(index uint64, spare int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.unread, l.spare = index, spare
	l.trimTail()
}

// noteApplied says that the entries up to index are applied, so the tail need not grow for them.
func (l *LogStore) noteApplied(index uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.applied = index
	l.trimTail()
}

// trimTail drops the oldest entries of a tail that is too long. The caller must hold l.mu.
func (l *LogStore) trimTail() {
	// A small node cannot keep the last entry of each idle group: together they may fill it.
	keep := 1
	if l.memory.IsSmall() && (l.applied == 0 || l.applied >= l.idx.last()) {
		keep = 0
	}
	unapplied := int(l.memory.Pool(unappliedBytes, unappliedBytes/4))

	drop := 0
	for l.tailSize > tailBytes && drop < len(l.tail)-keep {
		if l.tailSize+(len(l.tail)-drop)*cachedEntryBytes <= l.spare &&
			l.tail[drop].GetIndex() > l.unread {
			break
		}
		if l.applied != 0 && l.tail[drop].GetIndex() > l.applied && l.tailSize <= unapplied {
			break
		}
		l.tailSize -= int(entrySize(l.tail[drop]))
		l.tail[drop] = nil // let the entry be collected before the array is
		drop++
	}
	l.tail = l.tail[drop:]
}

// followerTail is how many applied entries a follower keeps in memory. If it becomes the leader, it
// may have to send them to another follower.
const followerTail = 64

// shortenTail drops the cached entries that only a leader needs. A full tail has thousands of small
// ones, and the collector would visit each of them in every cycle.
func (l *LogStore) shortenTail() {
	l.mu.Lock()
	defer l.mu.Unlock()

	for len(l.tail) > 0 && l.tail[0].GetIndex()+followerTail <= l.applied {
		l.dropOldest()
	}
}

// dropOldest removes the first entry of the tail. The caller must hold l.mu.
func (l *LogStore) dropOldest() {
	l.tailSize -= int(entrySize(l.tail[0]))
	l.tail[0] = nil
	l.tail = l.tail[1:]
}

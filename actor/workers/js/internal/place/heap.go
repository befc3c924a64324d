package place

// Heap describes the memory of one isolate, in bytes.
//
// The engine does not know the owner of a value. So an instance's share is an estimate: the sum of
// the changes of the heap during its steps.
type Heap struct {
	Limit  int // of one instance together with the module
	Base   int // the size after loading
	Used   int
	Shares int // of all instances
	Weight int // the sum of Weigh for those shares
}

// IsLarge reports whether a share is a considerable part of the limit.
func (h Heap) IsLarge(share int) bool { return share >= h.Limit/8 }

// Weigh returns how much a share counts towards a full isolate. A large one may be a cache in the
// module, which every further isolate would build again.
func (h Heap) Weigh(share int) int { return min(share, h.Limit/8) }

func (h Heap) boundByGrowth(n int) int { return max(min(n, h.Used-h.Base), 0) }

// Growth returns what a step has kept, if the heap's change includes a collection of anyone's
// garbage. That is what it has allocated, as far as the heap still has memory without an owner.
func (h Heap) Growth(change, collected int) int {
	return max(change, min(change+collected, h.Used-h.Base-h.Shares))
}

// IsFull reports whether new instances need another isolate, so that these can still double.
func (h Heap) IsFull() bool { return h.boundByGrowth(h.Weight) >= h.Limit-h.Used }

// IsNearLimit reports whether the isolate must watch its growth.
func (h Heap) IsNearLimit() bool { return h.Used > h.Limit-h.Limit/4 }

// Excess returns how much idle instances should free.
func (h Heap) Excess() int {
	if !h.IsNearLimit() || !h.IsFull() {
		return 0
	}
	return h.Used - (h.Limit+h.Base)/2
}

// HasLeaked reports whether instances that have ended have nearly filled the isolate.
func (h Heap) HasLeaked() bool {
	return h.Used-h.Shares > max(h.Limit-h.Limit/8, h.Base+h.Limit/16)
}

// StepLimit returns the size at which a step of an instance breaks the isolate. The neighbours'
// shares do not count, and a small instance always has some room, up to twice the limit in all.
// Otherwise correct objects would fail for their number, or for allocating just after a leak.
func (h Heap) StepLimit(share int) int {
	limit := h.Limit + h.boundByGrowth(h.Shares-share)
	if !h.IsLarge(share) {
		limit = max(limit, h.Used+h.Limit/8)
	}
	return min(limit, 2*h.Limit)
}

// Overdraws reports whether an instance must stop growing, given the room in the budget. That may
// be negative for a while, because idle instances need time to leave. Large instances stop first.
func (h Heap) Overdraws(share, room int) bool {
	return room < -h.Limit && h.IsLarge(share) || room < -h.Limit-h.Limit/2
}

// IsSuspect reports whether a share has helped to exhaust the memory. An isolate has room for 32 of
// those.
func (h Heap) IsSuspect(share int) bool { return share >= h.Limit/16 }

// Blame returns the index of the share that has exhausted the memory, or -1 if none stands out.
// The first share is that of the step that failed, with the memory that it asked for.
func (h Heap) Blame(shares []int) int {
	if len(shares) == 1 || shares[0] >= h.Limit/2 {
		return 0
	}
	culprit, most := -1, h.Limit/4
	for i, share := range shares {
		if share > most {
			culprit, most = i, share
		}
	}
	return culprit
}

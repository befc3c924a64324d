package memory

// ample is the memory for which the usual sizes of all pools are chosen.
const ample = 2 << 30

// IsSmall reports whether pools are below their usual sizes.
func (l Limits) IsSmall() bool { return l.Total() < ample }

// IsAtRiskFromGarbage reports whether garbage could exhaust the memory even without isolates. In a
// large container, an operator's GOMEMLIMIT prevents that.
func (l Limits) IsAtRiskFromGarbage() bool {
	return l.IsSmall() || (l.Cgroup != NoLimit || l.High != 0) && l.Go == NoLimit
}

// Pool returns the size of a queue, cache or buffer in bytes. Half the memory gives a quarter of
// the size, because the rest of a node does not shrink.
//
// least must fit the largest legal item, which would otherwise be refused forever. It must not
// depend on the sender's pools: the nodes of a cluster may differ in size.
func (l Limits) Pool(usual, least int64) int64 {
	if !l.IsSmall() {
		return usual
	}
	share := float64(l.Total()) / ample
	return max(int64(float64(usual)*share*share), least)
}

// Pool is [Limits.Pool] for this process.
func Pool(usual, least int64) int64 { return ReadLimits().Pool(usual, least) }

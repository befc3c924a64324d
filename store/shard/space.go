package shard

// Space describes the free disk space on a shard's replicas. Higher levels are worse.
type Space uint8

const (
	SpaceAmple    Space = iota
	SpaceLow            // the owner's disk will soon be full
	SpaceWasShort       // space was short a few minutes ago, so someone may still be deleting
	SpaceShort          // no majority has free space beyond its reserve, so new data is refused
)

// A SpaceGauge is a [Lease] that knows how much disk space its shard has left.
type SpaceGauge interface {
	// Space returns the current level without blocking.
	Space() Space
}

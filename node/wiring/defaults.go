package wiring

import (
	"time"

	"github.com/ringfence/ringfence/node/internal/peers"
)

// The defaults of node.Config's fields, which the commands show as those of their flags.
const (
	DefaultReplaceAfter = 5 * time.Minute
	DefaultDrainTimeout = 25 * time.Second
	DefaultMovePause    = 4 * time.Second
	DefaultQuarantine   = time.Hour
	DefaultScrubEvery   = 7 * 24 * time.Hour
	DefaultBackupEvery  = 2 * time.Second
	DefaultBackupKeep   = 7 * 24 * time.Hour
	DefaultSnapshotRate = peers.DefaultSnapshotRate
	// DefaultMaxActivations takes some 100 MB with objects that keep a few hundred bytes in memory.
	DefaultMaxActivations = 200_000
)

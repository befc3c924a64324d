package kit

import "github.com/ringfence/ringfence/transport/web/handshake"

// FindDial returns the gateway of an *actortest.Object. Package actortest sets it.
var FindDial func(object any) handshake.Dial

// FillDisk makes the disks of an *actortest.Object short of space, or frees them again. Package
// actortest sets it.
var FillDisk func(object any, isFull bool)

// DelayLease makes the lease of an *actortest.Object late, or renews it. As on a node that was
// paused, nothing tells the host. A move ends the late lease. Package actortest sets it.
var DelayLease func(object any, isLate bool)

// BoundEvents returns an actortest.Option that lowers the bound on an event's writes, so that a
// test need not write a GiB to reach it. Package actortest sets it.
var BoundEvents func(bytes int) (option any)

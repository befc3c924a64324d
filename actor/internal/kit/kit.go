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

// AddOldMember lets an *actortest.Object run as beside a node of 0.4.0, where no event may outgrow
// a batch. Package actortest sets it.
var AddOldMember func(object any)

// RemoveOldMember undoes AddOldMember.
var RemoveOldMember func(object any)

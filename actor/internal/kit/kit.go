package kit

import "github.com/ringfence/ringfence/transport/web/handshake"

// FindDial returns the gateway of an *actortest.Object. Package actortest sets it.
var FindDial func(object any) handshake.Dial

// FillDisk makes the disks of an *actortest.Object short of space, or frees them again. Package
// actortest sets it.
var FillDisk func(object any, isFull bool)

// AddOldMember lets an *actortest.Object run as beside a node of 0.4.0, where no event may outgrow
// a batch. Package actortest sets it.
var AddOldMember func(object any)

// RemoveOldMember undoes AddOldMember.
var RemoveOldMember func(object any)

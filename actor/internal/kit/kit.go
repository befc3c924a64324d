package kit

import "github.com/ringfence/ringfence/transport/web/handshake"

// FindDial returns the gateway of an *actortest.Object. Package actortest sets it.
var FindDial func(object any) handshake.Dial

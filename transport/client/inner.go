package client

import "github.com/ringfence/ringfence/transport/client/inner"

// These aliases embed the slots of package inner without exporting a field.
type (
	optionsSlot = inner.OptionsSlot
	clientSlot  = inner.ClientSlot
)

// inner returns the options that only a node gives.
func (o *Options) inner() *inner.Options { return inner.OptionsOf(o) }

// innerClient implements inner.Client.
type innerClient struct{ *Client }

package ops

import (
	"context"
	"slices"
)

// ListServedFlows returns the flow classes of the node that answers. It recognises them by their
// methods, because a node of 0.2.0 does not mark them.
func (c *Client) ListServedFlows(ctx context.Context) (names []string, _ error) {
	type method struct{ Method string }
	all, err := askJSON[struct {
		Classes []struct {
			Class   string
			Methods []method
		}
	}](ctx, c, "classes", struct{}{})
	if err != nil {
		return nil, err
	}
	for _, class := range all.Classes {
		has := func(name string) bool { return slices.Contains(class.Methods, method{name}) }
		if has("Start") && has("Signal") && has("Wake") && has("Replied") {
			names = append(names, class.Class)
		}
	}
	return names, nil
}

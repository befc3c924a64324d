package storecmd

import (
	"context"

	"github.com/ringfence/ringfence/cmd/internal/hook"
	"github.com/ringfence/ringfence/transport/client"
)

// ListWarnings returns the warnings of dev and deploy about a project's stores.
func ListWarnings(context.Context, *client.Client, *hook.Outline) []string { return nil }

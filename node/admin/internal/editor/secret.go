package editor

import (
	"context"
	"errors"

	"github.com/ringfence/ringfence/node/deploy"
)

// SecretChange sets or deletes a secret of a Worker.
type SecretChange struct {
	Worker string `json:"worker"`
	Name   string `json:"name"`
	Value  string `json:"value"`
	Delete bool   `json:"delete"`
}

// ChangeSecret deploys the change in the name of by.
func (e *Editor) ChangeSecret(ctx context.Context, by string, c *SecretChange) (*Deployed, error) {
	o := deploy.Options{By: by}
	switch {
	case c.Delete == (c.Value != ""):
		return nil, errors.New(`cannot change the secret: want either a "value" or "delete"`)
	case c.Delete:
		return deployed(deploy.DeleteSecret(ctx, e.cluster, c.Worker, c.Name, o))
	}
	return deployed(deploy.PutSecret(ctx, e.cluster, c.Worker, c.Name, c.Value, o))
}

package deploy

import (
	"context"
	"slices"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/deploy/plan"
)

// keeper is a Guard that notes whose secrets are deleted.
type keeper struct {
	Guard
	deleted []string
}

func (*keeper) NoteChange(context.Context, string, string) {}

func (k *keeper) DeleteSecrets(_ context.Context, worker string) error {
	k.deleted = append(k.deleted, worker)
	return nil
}

func TestUndeployDeletesTheSecretsOfUploads(t *testing.T) {
	k := new(keeper)
	for worker, kind := range map[string]plan.Kind{"a": plan.KindDeploy, "b": plan.KindUndeploy} {
		answer, _ := actor.Marshal(&response{Switched: &switched{string(kind), worker}})
		(&Service{guard: k}).noteSwitch(t.Context(), answer)
	}

	if !slices.Equal(k.deleted, []string{"b"}) {
		t.Errorf("it has deleted the secrets of %v", k.deleted)
	}
}

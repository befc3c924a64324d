package deploy

import (
	"bytes"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/deploy/plan"
)

func TestNoRowOfTheTableShowsASecret(t *testing.T) {
	w := &plan.Worker{Name: "shop", Secrets: map[string]string{"KEY": "zq"}}
	table := &plan.Table{Workers: map[string]*plan.Worker{"shop": w}}
	table.Pending = append(table.Pending, &plan.Pending{ID: "a", Worker: w})

	marks := 0
	for key, v := range valuesOf(table) {
		stored, err := actor.Marshal(v)
		if err != nil {
			t.Fatal(err)
		}
		shown, err := HideSecrets(key, stored)
		if err != nil || bytes.Contains(shown, []byte("zq")) {
			t.Errorf("%s: got %q, %v", key, shown, err)
		}
		marks += bytes.Count(shown, []byte("[secret KEY]"))
	}
	if marks != 2 {
		t.Errorf("%d rows name the secret, want the Worker's and the pending one", marks)
	}
}

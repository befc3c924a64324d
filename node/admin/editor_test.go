package admin

import (
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/admin/internal/objects"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/tcp"
)

func TestEditorChecksItsCaller(t *testing.T) {
	a := &Admin{objects: objects.New(objects.Config{})}
	for _, o := range a.editorOperations() {
		served := a.editorOverHTTP(o)
		forReaders := o.name == "worker-list" || o.name == "worker-traffic" ||
			o.name == "worker-day" || o.name == "worker-requests"
		if served.Changes == forReaders {
			t.Errorf("%s: Changes is %v", o.name, served.Changes)
		}
		for role, allowed := range map[string]bool{tcp.RoleAdmin: true, tcp.RoleClient: false,
			tcp.RoleGateway: false, tcp.RoleReader: forReaders} {
			_, err := served.Answer(actor.WithCaller(t.Context(), actor.Principal{Role: role}), nil)
			if (transport.CodeOf(err) != transport.CodeForbidden) != allowed {
				t.Errorf("%s for %s: got %v", o.name, role, err)
			}
		}
		// Named requests come from readers too, and would pass the check above without a role.
		if a.Requests()[o.name] != nil {
			t.Errorf("%s is a named request", o.name)
		}
	}
}

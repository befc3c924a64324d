package nodecmd

import (
	"errors"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/node"
)

func TestNodeAsksForATokenWhereUsersAreUnknown(t *testing.T) {
	unsupported := errors.New("no sock_diag")
	for name, c := range map[string]struct {
		cfg    node.Config
		remedy string
	}{
		"plain":         {node.Config{HTTP: ":1"}, "--admin-token-file and --tls, or"},
		"plain, no API": {node.Config{}, "--admin-token-file and --tls, or"},
		"TLS":           {node.Config{HTTP: ":1", TLS: "certs"}, "--admin-token-file, or"},
		"TLS, no API":   {node.Config{TLS: "certs"}, ""},
		"token":         {node.Config{HTTP: ":1", AdminToken: "secret"}, ""},
		"insecure":      {node.Config{HTTP: ":1", Insecure: true}, ""},
	} {
		err := checkLocalUsers(&c.cfg, unsupported)
		if (err == nil) != (c.remedy == "") ||
			err != nil && !strings.Contains(err.Error(), c.remedy) {
			t.Errorf("%s: %v", name, err)
		}
		if err := checkLocalUsers(&c.cfg, nil); err != nil {
			t.Errorf("%s, where users are known: %v", name, err)
		}
	}
}

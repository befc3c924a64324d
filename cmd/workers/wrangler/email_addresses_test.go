package wrangler

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestEmailAddressesFailNoProject(t *testing.T) {
	const envs = `["a@a.test"], "env": {"staging": {}, "production": {},
		"qa": {"addresses": ["qa@a.test"]}}`
	for _, c := range []struct{ key, env, want, warning string }{
		{`["A@a.test", "*@a.test"]`, "", `["a@a.test","*@a.test"]`, ""},
		{`[]`, "", `[]`, ""},
		{`null`, "", `null`, ""},
		{`"a@a.test"`, "", `null`, "write a list"},
		{`["a"]`, "", `null`, "is not an email address"},
		{`[7, "a@a.test"]`, "", `["a@a.test"]`, "addresses[0] has no effect"},
		{envs, "staging", `null`, "does not inherit addresses"},
		{envs, "production", `["a@a.test"]`, ""},
		{envs, "qa", `["qa@a.test"]`, ""},
	} {
		enter(t, files{"wrangler.jsonc": config(`"addresses": ` + c.key)})
		p := mustRead(t, Options{Env: c.env})

		got, _ := json.Marshal(p.upload.EmailAddresses)
		same(t, string(got), c.want)
		if c.warning == "" {
			same(t, strings.Join(p.Warnings, " "), "")
		} else {
			says(t, p.Warnings, c.warning)
		}
	}
}

package objects

import (
	"testing"

	"github.com/ringfence/ringfence/actor/redact"
)

func TestResponsesHideSecretsOnlyInData(t *testing.T) {
	s := new(redact.Secrets)
	s.Update([]redact.Worker{{Name: "shop", Uses: []string{"Box"},
		Secrets: map[string]string{"WORD": "value", "KEY": `sk-"live"-0123456789`}}})

	for _, c := range []struct{ operation, object, response, want string }{
		{"call", "Box/a", `{"result":{"z":1e400,"a":["is sk-\"live\"-0123456789"]}}`,
			`{"result":{"z":1e400,"a":["is [secret KEY]"]}}`},
		{"call", "Box/a", `{"result":{"sk-\"live\"-0123456789":"value"}}`,
			`{"result":{"[secret KEY]":"[secret WORD]"}}`},
		{"storage", "Box/a", `{"next":"value","storage":[{"value":{"$bytes":"dmFsdWU="}}]}`,
			`{"next":"value","storage":[{"value":{"$bytes":"W3NlY3JldCBXT1JEXQ=="}}]}`},
		{"sql", "Box/a", `{"rows":[["value",{"$bytes":"aGk="}]]}`,
			`{"rows":[["[secret WORD]",{"$bytes":"aGk="}]]}`},

		{operation: "call", object: "Cart/a", response: `{"result":"value","outcome":"ran"}`},
		{operation: "objects", response: `{"objects":[{"object":"Box/value"}]}`},
		{operation: "export", object: "Box/a", response: `{"objects":["value"]}`},
	} {
		if c.want == "" {
			c.want = c.response
		}
		got, err := hideInResponse(s, c.operation, []byte(`{"object":"`+c.object+`"}`),
			[]byte(c.response))
		if err != nil || string(got) != c.want {
			t.Errorf("%s of %s: got %s, %v, want %s", c.operation, c.object, got, err, c.want)
		}
	}
}

package objects

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"regexp"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor/redact"
	"github.com/ringfence/ringfence/node/admin/value"
	"github.com/ringfence/ringfence/node/deploy"
)

// The rule: no page shows a secret's value, whatever the role. A Worker may store a secret or
// return it, and readers and deployers see its objects. So the HTTP port redacts such data as it
// does events. Commands that copy data use other ports or "pages" and "export", which stay exact.

// dataFields names, by operation, the fields of the response that have an application's data. The
// others, such as cursors and outcomes, steer the client and must stay as they are.
var dataFields = map[string][]string{
	"call":       {"result", "error", "app"},
	callAs:       {"result", "error", "app"},
	"inspect":    {"schedules", "messages", "indexes", "facets"},
	"objects":    {"objects"},
	listRuns:     {"runs"},
	"sql":        {"columns", "rows"},
	"storage":    {"storage"},
	plainStorage: {"storage"},
	"tables":     {"columns", "rows"},
}

// noWorker is the owner of a text in which only long secrets are hidden. A short one may be a
// common word, such as the name of a field or an object.
const noWorker = "/"

// hideInResponse returns the response to an operation without secrets in its dataFields.
func hideInResponse(s *redact.Secrets, operation string, request, response []byte) ([]byte, error) {
	if s.Version() == 0 || dataFields[operation] == nil {
		return response, nil
	}
	var q struct{ Object string }
	if err := decodeJSON(request, &q); err != nil {
		return nil, err
	}
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(response, &fields); err != nil {
		return nil, err
	}

	owner := noWorker
	if class, _, ok := strings.Cut(q.Object, "/"); ok {
		owner = class
	}
	changed := false
	for _, name := range dataFields[operation] {
		if hidden := hideInJSON(s, owner, fields[name]); !bytes.Equal(hidden, fields[name]) {
			fields[name] = hidden
			changed = true
		}
	}
	if !changed {
		return response, nil
	}
	return encodeJSON(fields)
}

// jsonString matches a string of compact JSON, with the tag before it if it stands for bytes, and
// with the colon after it if it names a field.
var jsonString = regexp.MustCompile(`("\$(?:bytes|raw)":)?("(?:[^"\\]|\\.)*")(:?)`)

// hideInJSON replaces only strings. Decoding the whole text would round numbers and reorder fields.
func hideInJSON(s *redact.Secrets, owner string, text []byte) []byte {
	return jsonString.ReplaceAllFunc(text, func(match []byte) []byte {
		parts := jsonString.FindSubmatch(match)
		tag, quoted, colon := parts[1], parts[2], parts[3]
		var plain string
		_ = json.Unmarshal(quoted, &plain) // the response is valid JSON

		var hidden string
		switch decoded, err := base64.StdEncoding.DecodeString(plain); {
		case len(colon) > 0:
			hidden = s.Text(noWorker, plain)
		case len(tag) > 0 && err == nil:
			hidden = base64.StdEncoding.EncodeToString([]byte(s.Text(owner, string(decoded))))
		default:
			hidden = s.Text(owner, plain)
		}
		if hidden == plain {
			return match
		}

		encoded, _ := encodeJSON(hidden) // a string cannot fail
		return slices.Concat(tag, encoded, colon)
	})
}

// hideInTable replaces the secrets in entries of the table of Workers, for every port.
func hideInTable(entries []entryJSON) error {
	for i, e := range entries {
		stored, err := value.Parse(e.Value)
		if err != nil {
			return err
		}
		shown, err := deploy.HideSecrets(string(e.Key), stored)
		if err != nil {
			return err
		}
		entries[i].Value, _ = value.Value(shown).MarshalJSON() // never fails
	}
	return nil
}

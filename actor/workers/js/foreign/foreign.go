package foreign

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"strconv"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/js/internal/ids"
	"github.com/ringfence/ringfence/actor/workers/js/internal/value"
)

// Key returns the key of the object with a name. A name that cannot be a key needs the secret of
// its class. Without that secret, ok is false for such a name.
func Key(name string, secret []byte) (key string, ok bool) {
	key = ids.New(secret).Named(name)
	_, isName := ids.Name(key)
	return key, isName || len(secret) > 0
}

// ID returns the text of ctx.id for the key of a named object.
func ID(key string, secret []byte) string { return ids.New(secret).Text(key) }

// Encode returns the stored form of a value, from its tree in JSON. actor/workers/js/README.md has
// the kinds of trees. What JSON lacks is an object with one field:
//
//	{"bytes": "aGk="}   bytes, in base64
//	{"number": "NaN"}   or -0, Infinity or -Infinity
//	{"units": [55357]}  a string that has half of a surrogate pair, in UTF-16
func Encode(text []byte) (actor.Raw, error) {
	var tree any
	if err := json.Unmarshal(text, &tree); err != nil {
		return nil, err
	}
	if object, ok := tree.(map[string]any); ok && object["bytes"] != nil {
		return nil, errTree // value.Encode would take them for msgpack
	}

	tree, err := unwrap(tree)
	if err != nil {
		return nil, err
	}
	return value.Encode(tree)
}

var errTree = errors.New("it is not the tree of a JavaScript value")

// unwrap replaces the objects of a tree by what they stand for.
func unwrap(tree any) (_ any, err error) {
	switch node := tree.(type) {
	case []any:
		for i := range node {
			if node[i], err = unwrap(node[i]); err != nil {
				return nil, err
			}
		}
	case map[string]any:
		if text, ok := node["bytes"].(string); ok {
			return base64.StdEncoding.DecodeString(text)
		}
		if text, ok := node["number"].(string); ok {
			return strconv.ParseFloat(text, 64)
		}
		if units, ok := node["units"].([]any); ok {
			return encodeWTF8(units), nil
		}
		return nil, errTree
	}
	return tree, nil
}

// encodeWTF8 is like UTF-8, but gives half of a surrogate pair three bytes.
func encodeWTF8(units []any) string {
	unit := func(i int) rune {
		if i >= len(units) {
			return 0
		}
		n, _ := units[i].(float64)
		return rune(uint16(n))
	}

	var out []byte
	for i := 0; i < len(units); i++ {
		r := unit(i)
		switch pair := utf16.DecodeRune(r, unit(i+1)); {
		case pair != utf8.RuneError:
			out = utf8.AppendRune(out, pair)
			i++
		case utf16.IsSurrogate(r):
			out = append(out, 0xed, 0x80|byte(r>>6)&0x3f, 0x80|byte(r)&0x3f)
		default:
			out = utf8.AppendRune(out, r)
		}
	}
	return string(out)
}

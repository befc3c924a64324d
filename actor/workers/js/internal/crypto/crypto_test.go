package crypto

import (
	"errors"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

// The results are tested through JavaScript: see actor/workers/js/testdata/cases.

func TestWorkIsBounded(t *testing.T) {
	b, huge := []byte{1}, strings.Repeat("_", 4000)
	for _, c := range []struct {
		f    engine.Func
		args engine.Args
		want string
	}{
		{derivePBKDF2, engine.Args{"SHA-1", b, b, maxRounds + 1.0, 20.0}, "NotSupportedError"},
		{derivePBKDF2, engine.Args{"SHA-1", b, b, maxRounds/2 + 1.0, 21.0}, "NotSupportedError"},
		{derivePBKDF2, engine.Args{"SHA-1", b, b, 1.0, 1e9}, "OperationError"},
		{deriveHKDF, engine.Args{"SHA-1", b, b, b, 1e9}, "OperationError"},
		{randomBytes, engine.Args{1e9}, "OperationError"},
		{generateKeys, engine.Args{"RSA", 8192.0, []byte{1, 0, 1}}, "NotSupportedError"},
		{importKey, engine.Args{"jwk", []any{"n", huge, "e", "AQAB"}, "RSA"}, "DataError"},
		{importKey, engine.Args{"jwk", []any{"n", huge[:88], "e", "AQAB"}, "RSA"},
			"NotSupportedError"},
	} {
		_, err := c.f(c.args)
		if thrown, ok := errors.AsType[*engine.Thrown](err); !ok || thrown.Name != c.want {
			t.Errorf("%.20v: got %v, want a %s", c.args, err, c.want)
		}
	}
}

// TestNoArgumentsPanic changes the arguments of calls that work. A panic would break the isolate.
func TestNoArgumentsPanic(t *testing.T) {
	key, iv := make([]byte, 16), make([]byte, 16)
	state, _ := hashUpdate(engine.Args{"SHA-256", nil, key})
	calls := [][]any{{"hashSum", "SHA-256", state, key}, {"hmac", "MD5", key, []any{key}},
		{"pbkdf2", "SHA-1", key, key, 1.0, 8.0}, {"hkdf", "SHA-1", key, key, key, 8.0},
		{"aesGCM", true, key, iv, key, key, 32.0}, {"aesCBC", true, key, iv, key},
		{"bytesFromText", "AAAAA", "base64"}, {"textFromBytes", key, "hex"}}
	for _, family := range []string{"RSA", "P-256", "Ed25519"} {
		pair, err := generateKeys(engine.Args{family, 1024.0, []byte{1, 0, 1}})
		if err != nil {
			t.Fatal(err)
		}
		public, private := pair.([]any)[0].([]any)[1], pair.([]any)[1].([]any)[1]
		pairs, _ := exportKey(engine.Args{"jwk", true, private})
		var fields []any
		for _, p := range pairs.([]any) {
			fields = append(fields, p.([]any)...)
		}
		raw, _ := exportKey(engine.Args{"raw", false, public})
		calls = append(calls, []any{"importKey", "jwk", fields, family},
			[]any{"importKey", "pkcs8", private, family},
			[]any{"importKey", "spki", public, family},
			[]any{"importKey", "raw", raw, family}, []any{"exportKey", "jwk", true, private},
			[]any{"sign", private, key, "SHA-256", 8.0}, []any{"ecdh", private, public},
			[]any{"verify", public, key, "SHA-256", nil, make([]byte, 64)})
	}
	others := append(slices.Concat(calls...), nil, false, "", "AA", "AQ", []byte{}, 0.0, -1.0,
		128.0, 1e15, math.NaN())
	r := rand.New(rand.NewPCG(1, 2))
	var change func(v any) any
	change = func(v any) any {
		if r.IntN(3) > 0 {
			switch v := v.(type) {
			case []any:
				v = slices.Clone(v)
				i := r.IntN(len(v))
				v[i] = change(v[i])
				return v
			case []byte:
				v = append(slices.Clone(v), 0)
				v[r.IntN(len(v))] = byte(r.Uint32())
				return v[:len(v)-r.IntN(2)]
			case string:
				return v[r.IntN(len(v)):]
			}
		}
		return others[r.IntN(len(others))]
	}
	names := slices.Sorted(maps.Keys(Funcs))
	for range 5000 {
		call := calls[r.IntN(len(calls))]
		name, args := call[0].(string), slices.Clone(call[1:])
		i := r.IntN(len(args))
		args[i] = change(args[i])
		if r.IntN(10) == 0 {
			name = names[r.IntN(len(names))]
		}
		_, _ = Funcs[name](args)
	}
}

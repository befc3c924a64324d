package crypto

import (
	"crypto/rand"
	"crypto/subtle"
	"fmt"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

// Funcs are the functions that work at any time. runtime/border.d.ts has their signatures.
var Funcs = map[string]engine.Func{
	"hashUpdate": hashUpdate, "hashSum": hashSum, "hmac": hmacSum,
	"pbkdf2": derivePBKDF2, "hkdf": deriveHKDF, "ecdh": deriveECDH,
	"aesGCM": aesGCM, "aesCBC": aesCBC, "aesCTR": aesCTR, "aesKW": aesKW, "chachaPoly": chachaPoly,
	"openCipher": openCipher, "runCipher": runCipher, "cryptRSA": cryptRSA, "readKey": readKey,
	"importKey": importKey, "exportKey": exportKey, "sign": sign, "verify": verify,
	"bytesFromText": bytesFromText, "textFromBytes": textFromBytes,
	"equalBytes": func(a engine.Args) (any, error) {
		return subtle.ConstantTimeCompare(a.Bytes(0), a.Bytes(1)) == 1, nil
	},
}

// RandomFuncs are those that the original refuses while a module loads.
var RandomFuncs = map[string]engine.Func{
	"randomBytes": randomBytes, "randomUUID": randomUUID, "generateKeys": generateKeys,
}

// maxBytes is the most that one call makes out of nothing.
const maxBytes = 1 << 20

func randomBytes(a engine.Args) (any, error) {
	n := a.Int(0)
	if n < 0 || n > maxBytes {
		return nil, failed("Cannot make %d random bytes at once; the limit is %d.", n, maxBytes)
	}
	b := make([]byte, n)
	rand.Read(b)
	return b, nil
}

func randomUUID(engine.Args) (any, error) {
	var b [16]byte
	rand.Read(b[:])
	b[6], b[8] = b[6]&0x0f|0x40, b[8]&0x3f|0x80
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:]), nil
}

func failed(format string, args ...any) error {
	return engine.Throw("OperationError", format, args...)
}

func badData(format string, args ...any) error { return engine.Throw("DataError", format, args...) }

func unsupported(format string, args ...any) error {
	return engine.Throw("NotSupportedError", format+" is not supported by Ringfence", args...)
}

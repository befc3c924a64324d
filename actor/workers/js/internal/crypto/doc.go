// Package crypto has the Go functions behind runtime/crypto*.js and node:crypto. Only ciphers
// keep state. A secret key is its bytes, a private key is PKCS #8, and a public key is SPKI.
//
// The engine cannot interrupt a Go function. So each bounds the work that a few bytes can ask for.
package crypto

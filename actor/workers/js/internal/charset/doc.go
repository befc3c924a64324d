// Package charset decodes the encodings of the Encoding Standard, other than UTF-8.
//
// The tables are those of x/text. Its decoders cannot report an error or hand out their state, and
// recover from errors differently, so this package splits the input into characters itself.
package charset

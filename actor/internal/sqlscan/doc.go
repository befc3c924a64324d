// Package sqlscan splits SQL text into tokens. It is pure, and scanning allocates nothing.
//
// Strings, quoted names and comments end where SQLite's tokenizer ends them. Other tokens may be
// smaller than SQLite's: <= is two symbols, and 1.5, x'00' and the parameter $a(b) are several
// tokens each. A zero byte is a symbol, although SQLite stops reading there.
package sqlscan

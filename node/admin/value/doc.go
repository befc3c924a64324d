// Package value writes stored values as JSON that people can read, and reads the same bytes back.
//
// Null, booleans, integers, text, lists, and maps with text as keys map directly to JSON. A number
// with a decimal point or an exponent is a float of 64 bits. All else is an object with one name:
//
//	{"$bytes":"aGk="}                 bytes, in base64
//	{"$time":"2026-12-18T10:00:00Z"}  a time
//	{"$float32":1.5}                  a float of 32 bits
//	{"$float":"NaN"}                  or Infinity, or -Infinity
//	{"$map":[[1,"a"],[2,"b"]]}        a map with other keys, or with keys that begin with $
//	{"$wide":…}                       text, a list or a map whose length is written in four bytes
//	{"$raw":"1AAB"}                   any other value, as msgpack in base64
//	{"$js":[12,"a"]}                  only as input: a kind of js/internal/value, and fields
//
// Package actor uses a four-byte length as a marker, so it must survive the round trip.
//
// Not for applications.
package value

// Package jsonbody reads and writes the JSON of operators' requests and responses.
package jsonbody

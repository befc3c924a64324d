package schema

import (
	"encoding/json"
	"math"
	"reflect"

	"github.com/danielgtaylor/huma/v2"
)

var numberType = reflect.TypeFor[json.Number]()

func isSigned(t reflect.Type) bool   { return reflect.Zero(t).CanInt() }
func isUnsigned(t reflect.Type) bool { return reflect.Zero(t).CanUint() }
func isFloat(t reflect.Type) bool    { return reflect.Zero(t).CanFloat() }

// scalar returns the schema of a boolean, a number or a string, or nil for other types.
func scalar(t reflect.Type) *huma.Schema {
	switch {
	case t == numberType:
		return &huma.Schema{Type: huma.TypeNumber}
	case t.Kind() == reflect.String:
		return &huma.Schema{Type: huma.TypeString}
	case t.Kind() == reflect.Bool:
		return &huma.Schema{Type: huma.TypeBoolean}
	case t.Kind() == reflect.Float32:
		return &huma.Schema{Type: huma.TypeNumber, Format: "float"}
	case t.Kind() == reflect.Float64:
		return &huma.Schema{Type: huma.TypeNumber, Format: "double"}
	case isSigned(t) || isUnsigned(t):
		return integer(t)
	}
	return nil
}

// integer returns the schema of an integer. Only the format bounds one of 64 bits, because most
// readers of a schema would round such a bound.
func integer(t reflect.Type) *huma.Schema {
	s := &huma.Schema{Type: huma.TypeInteger, Format: "int32"}
	low, high := 0.0, math.Exp2(float64(t.Bits()))-1
	if isSigned(t) {
		low, high = -(high+1)/2, (high-1)/2
	}
	switch {
	case t.Bits() == 64 && isSigned(t):
		s.Format = "int64"
	case t.Bits() == 64:
		s.Format, s.Minimum = "uint64", &low
	case high > math.MaxInt32:
		s.Format = "int64"
		fallthrough
	default:
		s.Minimum, s.Maximum = &low, &high
	}
	return s
}

// quotedPattern returns the pattern of a value that stands within a string, as the name in a map or
// by the option string. It returns "" for types that cannot.
func quotedPattern(t reflect.Type) string {
	switch {
	case isSigned(t):
		return `^-?(0|[1-9][0-9]*)$`
	case isUnsigned(t):
		return `^(0|[1-9][0-9]*)$`
	case isFloat(t) || t == numberType:
		return `^-?(0|[1-9][0-9]*)(\.[0-9]+)?([eE][+-]?[0-9]+)?$`
	case t.Kind() == reflect.Bool:
		return `^(true|false)$`
	case t.Kind() == reflect.String:
		return `^"([^"\\\x00-\x1f]|\\["\\/bfnrt]|\\u[0-9a-fA-F]{4})*"$`
	}
	return ""
}

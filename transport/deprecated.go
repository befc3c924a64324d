package transport

import (
	"context"
	"reflect"
	"time"
)

// Deprecated: Use [MinAttemptTimeout] and [MaxAttemptTimeout].
const MinPatience, MaxPatience = MinAttemptTimeout, MaxAttemptTimeout

// Deprecated: Use [AttemptTimeout].
func Patience(ctx context.Context) time.Duration { return AttemptTimeout(ctx) }

// Deprecated: Use [WithAttemptTimeout].
func WithPatience(ctx context.Context, d time.Duration) context.Context {
	return WithAttemptTimeout(ctx, d)
}

// Deprecated: Use [Validate].
func Skim(b []byte) error { return Validate(b) }

// Deprecated: Use [ValidateFor].
func SkimFor(t reflect.Type, isJSON bool, b []byte) error { return ValidateFor(t, isJSON, b) }

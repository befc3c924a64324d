package event

// CallerKey is the context key for the caller, an *actor.Principal that never changes.
type CallerKey struct{}

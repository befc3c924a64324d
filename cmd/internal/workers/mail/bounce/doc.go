// Package bounce signs the envelope senders of outgoing email, reads the bounces that come back,
// and writes the notice that returns one to the first sender of a forward. It is pure.
package bounce

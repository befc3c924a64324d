// Package groups finds the capturing groups in the pattern of a JavaScript regular expression, and
// rewrites the pattern so that only some of them capture. It leaves checking the syntax to the
// engine.
package groups

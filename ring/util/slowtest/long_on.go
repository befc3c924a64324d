//go:build long

package slowtest

const long = true

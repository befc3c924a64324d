//go:build race || lockorder

package slowtest

const instrumented = true

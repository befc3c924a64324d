// Package workerstest has the tests that run Workers projects through the commands, as processes.
// Most are slow. The pages that they follow are in cmd/workers.
package workerstest

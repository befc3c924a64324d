//go:build race

package clustertest

// raceDetector reports whether this build is several times slower.
const raceDetector = true

// Package clustertest has the tests that run the commands as processes, most of them against a
// cluster. They share one package, because each test binary with a node takes seconds to link, and
// many of them share one cluster. Tests of a command's parts stand beside that command.
package clustertest

// Package httpport serves a node's --http port: probes, metrics, the console, and the operators'
// API with its login. It knows the node only as a [Config].
package httpport

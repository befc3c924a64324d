// Package setupcmd has the command setup, which turns a bare server into a node.
//
// It keeps what it has decided in setup.json, and makes the unit from that alone. So a repetition
// changes only what its flags name, and can finish a run that has failed. All that needs root is
// behind the interface machine.
package setupcmd

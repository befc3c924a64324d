// Package setupcmd has the command setup, which turns a bare server into a node.
//
// It keeps what it has decided in setup.json, and makes the unit from that alone. So a repetition
// changes only what its flags name, and can finish a run that has failed. All that needs root is
// behind the interface machine.
//
// `node --setup` founds a cluster in the same way, for a container, which has no unit.
package setupcmd

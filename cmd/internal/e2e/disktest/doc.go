// Package disktest keeps the free space of the machine's disk out of tests whose nodes are
// processes. Otherwise doctor would rightly fail on a machine whose disk is nearly full.
package disktest

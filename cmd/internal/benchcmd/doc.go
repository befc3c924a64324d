// Package benchcmd has the commands that measure and demonstrate a cluster: bench and demo.
package benchcmd

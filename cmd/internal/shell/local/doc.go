// Package local starts and watches node processes on this machine, for up, bench, demo and dev.
package local

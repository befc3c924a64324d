// Package devcmd has the commands for writing an application: init, dev and gen.
package devcmd

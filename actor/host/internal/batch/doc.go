// Package batch collects the writes of one event until the host submits them. It is pure.
package batch

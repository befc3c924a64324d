// Package statuscmd has the commands that look at a cluster or change its members: status, where,
// tail, doctor, verify, probe, leave and remove.
package statuscmd

// Package seam declares what SQL, flows and JavaScript need from the host beyond actor.State.
// Package actor/host describes the methods, and asserts that it implements each interface.
package seam

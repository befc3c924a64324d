// Package core declares what package actor needs from the host beyond actor.Backend and
// actor.Runtime, which cannot grow because programs implement them. Package actor imports this one,
// so its types are type parameters here.
package core

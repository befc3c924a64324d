// Package admission decides whether an event may run. It is pure.
package admission

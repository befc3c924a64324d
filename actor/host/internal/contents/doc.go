// Package contents decides which writes delete an object or import data into it. It is pure.
package contents

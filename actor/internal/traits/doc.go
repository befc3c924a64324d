// Package traits has the settings of a class that only package flow may give.
package traits

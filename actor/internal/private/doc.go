// Package private holds the parts of package actor's types that package hosting also needs.
// Applications cannot import it, so these parts stay out of the API.
package private

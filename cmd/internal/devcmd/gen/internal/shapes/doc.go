// Package shapes holds classes of every shape, good and bad, for the tests of gen. The tests check
// that actor.Define, which uses reflection, and gen, which reads this source, agree.
package shapes

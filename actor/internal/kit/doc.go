// Package kit gives jstest the parts of actortest that applications do not need.
package kit

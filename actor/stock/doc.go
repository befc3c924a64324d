// Package stock has the classes that every node offers:
//
//   - [Counter] adds up numbers.
//   - [Map] is a small document of keys and values.
//   - [Lock] is a lock with a time limit and fencing tokens.
//   - [RateLimiter] limits how many requests are allowed per second.
//   - [Queue] gives each message to one worker, and redelivers it if the worker does not
//     acknowledge it.
//
// Each class has a typed reference:
//
//	orders := stock.NewCounterRef(client, "orders")
//	n, err := orders.Increment(ctx, 1)
//
// The classes are also examples of how to write one.
package stock

import "github.com/ringfence/ringfence/actor"

//go:generate go run github.com/ringfence/ringfence/cmd/ringfence gen

// Classes returns all classes of this package.
func Classes() []actor.Class {
	return []actor.Class{Counter(), Map(), Lock(), RateLimiter(), Queue()}
}

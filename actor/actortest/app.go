package actortest

import (
	"context"
	"slices"

	"github.com/ringfence/ringfence/actor"
)

// App is an application. A cmd.App is one.
type App interface {
	// Hosted returns the classes that the application's nodes run, and its Authorize or nil.
	Hosted() ([]actor.Class, func(context.Context, actor.Access) error)
}

// WithApp adds the classes of an application, with the stock classes that its nodes have, and its
// Authorize. A class that the test gives under the same name takes the place of the application's.
func WithApp(app App) Option {
	return func(c *config) { c.app, c.host.Authorize = app.Hosted() }
}

// Authorize lets fn refuse calls, sockets and their messages, as the Authorize of a cmd.App does.
// It does not see [Object.Inside].
func Authorize(fn func(context.Context, actor.Access) error) Option {
	return func(c *config) { c.host.Authorize = fn }
}

// apply applies the options.
func (c *config) apply(opts []Option) {
	for _, opt := range opts {
		opt(c)
	}
	c.addOthers(c.app)
}

// addOthers adds those classes whose names are free.
func (c *config) addOthers(classes []actor.Class) {
	own := c.classes
	for _, other := range classes {
		if !slices.ContainsFunc(own, func(o actor.Class) bool { return o.Name() == other.Name() }) {
			c.classes = append(c.classes, other)
		}
	}
}

// Package js runs Cloudflare Workers projects. Their Durable Objects are ordinary objects of one
// class that serves many names. README.md in this folder says how it works.
//
// An isolate is one engine with one version loaded. An instance is one JavaScript object, or one
// request to the stateless Worker. A step is one callback and all promise jobs after it. It holds
// the isolate's lock, so nothing that waits for the network runs in it. An event runs steps until
// its promise is settled, and waits between them in actor.State.Await.
//
// Not for applications. Import package cmd/workers.
package js

// Package scope keeps a deployer to the Workers that its token names.
//
// Package access says which requests and calls a deployer may send at all. The node that receives
// one asks its [Guard] whether the objects or the events that it is about belong to those Workers.
// Package plan has the rules, and applies them to deployments.
package scope

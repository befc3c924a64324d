// Package classes defines the classes that the workloads call, and the data that they exchange.
package classes

// Package export is the seam between a process and package cmd/otel. Only a program that imports
// that package links OpenTelemetry's SDK.
//
// Not for applications.
package export

// Package otel exports Ringfence's spans through OpenTelemetry's SDK. Import it for its effect:
//
//	import _ "github.com/ringfence/ringfence/cmd/otel"
//
// The program's nodes and gateways then send spans to OTEL_EXPORTER_OTLP_ENDPOINT, if it is set. A
// program that does not use package cmd calls [Start].
//
// A program that does not import it links no SDK, but still propagates trace context.
package otel

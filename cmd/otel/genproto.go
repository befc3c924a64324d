//go:build tools

package otel

// Pebble depends on a version of genproto from before gRPC's packages moved into modules of their
// own. A program that selects it fails to build with "ambiguous import". This import is never
// compiled; it makes go mod tidy keep the later version in go.mod.
import _ "google.golang.org/genproto/protobuf/field_mask"

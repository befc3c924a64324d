// Package current decides which cluster of a bucket is current. Restores, standbys, mirrors, copies
// and doctor all ask [Judge]. It is pure: package backup reads the facts.
package current

// Package exportfile reads and writes the files of export and import.
//
// A plain export has one JSON object on each line: see ops.Exported. Nothing says where it ends, so
// one that was cut between two objects looks whole.
//
// A sealed export has the same lines between two others:
//
//	{"export":"begin","format":1,"has_end":true,"version":"0.8.0","time":"2027-01-01T03:00:00Z"}
//	{"export":"end","objects":2,"lines":3,"sha256":"…"}
//
// The checksum covers all lines before the last, each in UTF-8, without the spaces around it, and
// with one line feed. So it survives a change of the encoding or of the line ends.
package exportfile

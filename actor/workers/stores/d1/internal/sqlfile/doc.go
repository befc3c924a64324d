// Package sqlfile splits SQL text into statements, and tells their kind from their keywords.
package sqlfile

// Package bucket stores the files of a backup: in a directory, or in S3. Not for applications.
package bucket

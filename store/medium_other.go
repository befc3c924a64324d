//go:build !linux

package store

import "github.com/cockroachdb/pebble/v2/vfs"

func isUnclean(error) bool { return false }

func dropCache(vfs.File) {}

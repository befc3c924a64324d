// Package editor answers the console's requests about Workers: it lists them, and shows, previews
// and deploys changed files.
//
// It keeps no drafts. Each request names a version and has all changes to it, so any node takes it,
// and a restart loses nothing. Only a preview belongs to one node.
package editor

// Package backupcmd has the commands that save data and bring it back: backup, restore, rewind,
// resume, export and import.
package backupcmd

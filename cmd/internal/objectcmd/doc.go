// Package objectcmd has the commands that call, list, inspect and repair objects: call, objects,
// find, inspect, storage, sql, delete, drop, runs and schedule.
package objectcmd

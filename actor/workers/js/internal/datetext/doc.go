// Package datetext reads a text as Date.parse does on V8, in the zone UTC.
//
// A text is in ISO 8601, or is a loose sequence of numbers and words. In a loose text, numbers with
// colons are the time, and the others are month, day and year, or year, month and day if the first
// cannot be a day. Its years below 100 mean 1950 to 2049.
package datetext

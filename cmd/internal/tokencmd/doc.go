// Package tokencmd has the commands token, login and logout.
package tokencmd

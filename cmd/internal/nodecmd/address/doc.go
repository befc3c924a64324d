// Package address chooses the address at which other servers reach this one.
package address

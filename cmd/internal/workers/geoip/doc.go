// Package geoip finds the location of an address in files of MaxMind's format, such as GeoLite2 City
// and ASN, or those of DB-IP.
package geoip

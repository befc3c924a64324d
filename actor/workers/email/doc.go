// Package email is the seam between Workers and the operator's mail servers. It knows neither
// JavaScript nor SMTP.
//
// Not for applications.
package email

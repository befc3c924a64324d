// Package sqlmode declares the methods of package sqlite that only Workers and D1 need, in order to
// behave as Cloudflare's databases do. They are no part of the API.
package sqlmode

// Package ids maps the names and IDs of a Workers project to the keys of objects. It is pure.
//
// The key of a named object is its name. A name that is empty or begins with # gets a # in front. A
// unique ID has the key # and its digits; so has a name that cannot be a key, by its hash.
//
// The text of an ID is 8 bytes of a MAC, then the key, padded to 24 bytes and encrypted, with a
// secret of the class. So idFromString needs no table, and an object always knows its name.
// Programs store these texts: they are a data format.
package ids

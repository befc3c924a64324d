// Package ticket decides whether an operator's change of an object may take effect.
//
// The rule: a change takes effect at most once, and never after a later change of its object. A
// sender that hears nothing must try again, and an attempt that it has given up may arrive at any
// time. Without the rule, a late deletion destroys writes that were acknowledged after the command
// had ended.
//
// The sender first gets a ticket from the owner, and sends it with every attempt. A ticket ends
// with its short life, with the owner's token, with the next ticket for its object, or when it is
// used. The batch of the change stores a receipt, so that any later owner can tell a sender who
// missed the response whether the change took effect.
package ticket

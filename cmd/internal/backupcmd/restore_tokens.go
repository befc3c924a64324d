package backupcmd

import (
	"fmt"
	"time"

	"github.com/ringfence/ringfence/node/tokens"
)

// describeTokens returns the notes of a restore about its tokens. Revocations after the restore
// point are lost with all other writes, and only the user knows of them.
func describeTokens(found *tokens.Finder) (notes []string) {
	l, err := found.Decode()
	if err != nil {
		return []string{fmt.Sprintf("cannot list the restored tokens: %v", err)}
	}
	for _, t := range l.Tokens {
		if t.FindState(time.Now()) == tokens.StateValid {
			notes = append(notes, fmt.Sprintf("the token %s (%s) is valid again, even if it was "+
				"revoked since; if so, run `token revoke %[1]s`", t.Name, t.Role))
		}
	}
	if l.Revision > 0 {
		notes = append(notes, "certificates that were revoked after the restore point are valid "+
			"again; compare `token list`")
	}
	return notes
}

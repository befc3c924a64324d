package backupcmd

import (
	"fmt"
	"time"

	"github.com/ringfence/ringfence/node/tokens"
)

// carryRevocations is the restore.Carry.Merge of the list of tokens. If the sources may lack
// revocations, only the user knows of those, so the notes list what is valid.
func carryRevocations(restored []byte, later [][]byte,
	isCurrent bool) (_ []byte, notes []string, _ error) {
	r, err := tokens.ApplyRevocations(restored, later, time.Now())
	if err != nil { // the data matters more, and its nodes accept no token of a damaged list
		return nil, []string{fmt.Sprintf("cannot list the restored tokens: %v", err)}, nil
	}
	for _, what := range r.Ended {
		notes = append(notes, what+" has ended after the restore point, and stays invalid")
	}
	if isCurrent {
		return r.Stored, notes, nil
	}

	for _, t := range r.List.Tokens {
		if t.FindState(time.Now()) == tokens.StateValid {
			notes = append(notes, fmt.Sprintf("the token %s (%s) is valid, but this source may lack "+
				"its revocation; if so, run `token revoke %[1]s`", t.Name, t.Role))
		}
	}
	if r.List.Revision > 0 {
		notes = append(notes, "this source may lack the latest revocations of certificates; "+
			"compare `token list`")
	}
	return r.Stored, notes, nil
}

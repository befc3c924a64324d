package wrangler

import (
	"bytes"
	"strings"
	"time"
)

// smallCPU is the limit below which a project is warned. It allows as much computing as 50 ms in
// V8, for the slowest libraries.
const smallCPU = 5 * time.Second

func (p *Project) warnOfSmallCPU() {
	if limit := p.upload.CPU; limit > 0 && limit < smallCPU {
		p.warn(p.cpu, "%s allows only %v, and computing can take 100 times as long on QuickJS as "+
			"on V8; raise it to at least %d, remove it, or use --engine v8", p.cpu.path, limit,
			smallCPU.Milliseconds())
	}
}

// bcryptMark is an error text of bcryptjs and its forks. It finds them in code that another tool,
// such as Vite, has bundled and minified already.
const bcryptMark = "Illegal number of rounds (4-31)"

// findBcrypt returns the name of the bundle's implementation of bcrypt, or "".
func (out *output) findBcrypt() string {
	for _, name := range []string{"bcryptjs", "bcrypt-ts", "bcrypt-edge"} {
		for input := range out.meta.Inputs {
			if strings.Contains("/"+input, "/node_modules/"+name+"/") {
				return name
			}
		}
	}
	if bytes.Contains(out.code, []byte(bcryptMark)) {
		return "bcryptjs"
	}
	return ""
}

func (out *output) warnOfBcrypt() []string {
	name := out.findBcrypt()
	if name == "" {
		return nil
	}
	return []string{"the code uses " + name + ", which takes seconds of CPU time for each " +
		"password on QuickJS, and delays other requests; use --engine v8, or PBKDF2 of " +
		"crypto.subtle"}
}

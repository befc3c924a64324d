package secure

import (
	"crypto/x509"
	"fmt"
	"regexp"
	"strings"

	"github.com/ringfence/ringfence/transport/tcp"
)

// roles gives role and name to certificates whose URI somebody else has chosen, as a service mesh
// does. The keys are whole URIs. There are no patterns, because the authority of a mesh signs for
// programs that have nothing to do with the cluster.
type roles map[string]tcp.Principal

// uriForm is a SPIFFE ID with a path.
var uriForm = regexp.MustCompile(`^spiffe://[a-z0-9._-]+(/[A-Za-z0-9._-]+)+$`)

// parseRoles reads lines of the form ROLE NAME URI. A comment begins with #.
func parseRoles(f file) (roles, error) {
	if err := f.checkEncoding(); err != nil {
		return nil, err
	}

	all := roles{}
	for i, line := range strings.Split(string(f.text()), "\n") {
		line, _, _ = strings.Cut(line, "#")
		if err := all.add(strings.Fields(line)); err != nil {
			return nil, f.defect("line %d: %w", i+1, err)
		}
	}
	return all, nil
}

func (r roles) add(words []string) error {
	if len(words) == 0 {
		return nil
	}
	if len(words) != 3 {
		return fmt.Errorf("want ROLE NAME URI, such as node all %s://cluster.local/ns/a/sa/b", scheme)
	}
	who, uri := tcp.Principal{Role: words[0], Name: words[1]}, words[2]
	if !uriForm.MatchString(uri) {
		return fmt.Errorf("URI %q: want the whole name, which begins with %s://", uri, scheme)
	}
	if _, twice := r[uri]; twice {
		return fmt.Errorf("%s is listed twice; keep one line", uri)
	}
	r[uri] = who
	return Identity{Principal: who}.CheckPrincipal()
}

// identify returns the identity of a certificate's holder. That of a listed one has no cluster.
func (r roles) identify(c *x509.Certificate) (Identity, error) {
	// Whoever may sign can make any name, so its own says nothing: X.509 SVID specification, 5.2.
	if c.IsCA || c.KeyUsage&(x509.KeyUsageCertSign|x509.KeyUsageCRLSign) != 0 {
		return Identity{}, fmt.Errorf("the certificate %s may sign others, as an authority does: "+
			"issue one with CA:FALSE, and without keyCertSign and cRLSign", name(c))
	}
	if len(c.URIs) == 1 {
		if who, listed := r[c.URIs[0].String()]; listed {
			return Identity{Principal: who}, nil
		}
	}
	id, err := identityOf(c)
	if err != nil && len(c.URIs) == 1 && uriForm.MatchString(name(c)) {
		err = fmt.Errorf("the certificate %s has no name like %s://CLUSTER/ROLE/NAME: issue it "+
			"with `cert issue`, or %s", name(c), scheme, howToList(c))
	}
	return id, err
}

func howToList(c *x509.Certificate) string {
	return fmt.Sprintf("add the line `ROLE NAME %s` to %s in the --tls directories", name(c),
		rolesFile)
}

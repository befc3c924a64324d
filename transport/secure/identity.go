package secure

import (
	"crypto/x509"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/transport/tcp"
)

// Identity names the holder of a certificate.
type Identity struct {
	Cluster string // as `cert init` names it; "" for a holder that roles.txt lists
	tcp.Principal
}

const scheme = "spiffe"

// String returns the identity as the URI in the certificate, or as ROLE/NAME without a cluster.
func (i Identity) String() string {
	if i.Cluster == "" {
		return i.Role + "/" + i.Name
	}
	return fmt.Sprintf("%s://%s/%s/%s", scheme, i.Cluster, i.Role, i.Name)
}

// Roles are the roles that a certificate can have. One that a token has bought may also be that of
// a deployer.
var Roles = []string{tcp.RoleNode, tcp.RoleGateway, tcp.RoleClient, tcp.RoleReader, tcp.RoleAdmin}

// The characters that SPIFFE allows.
var (
	clusterForm = regexp.MustCompile(`^[a-z0-9][a-z0-9._-]{0,62}$`)
	nameForm    = regexp.MustCompile(`^[A-Za-z0-9_-][A-Za-z0-9._-]{0,62}$`)
)

// Check returns an error that says which part of the identity is invalid.
func (i Identity) Check() error {
	if err := checkCluster(i.Cluster); err != nil {
		return err
	}
	return i.CheckPrincipal()
}

func checkCluster(name string) error {
	switch {
	case !clusterForm.MatchString(name):
		return fmt.Errorf("cluster %q: want up to 63 lower-case letters, digits, dots and hyphens",
			name)
	case slices.Contains(strings.Split(name, "."), ""): // crypto/x509 could not read the URI
		return fmt.Errorf("cluster %q: want no dot at the end, and no two dots in a row", name)
	}
	return nil
}

// CheckPrincipal checks role and name.
func (i Identity) CheckPrincipal() error {
	switch {
	case i.Role == tcp.RoleDeployer && i.Token == "":
		return fmt.Errorf("role %q: only a token can have it; use `token create`", i.Role)
	case i.Role != tcp.RoleDeployer && !slices.Contains(Roles, i.Role):
		return fmt.Errorf("role %q: want one of %s", i.Role, strings.Join(Roles, ", "))
	}
	return CheckName(i.Name)
}

// CheckName checks the name of a certificate or a token.
func CheckName(name string) error {
	if !nameForm.MatchString(name) {
		return fmt.Errorf("name %.80q: want up to 63 letters, digits, dots and hyphens", name)
	}
	return nil
}

// identityOf reads the identity in a certificate.
func identityOf(c *x509.Certificate) (Identity, error) {
	if len(c.URIs) != 1 || c.URIs[0].Scheme != scheme {
		return Identity{}, fmt.Errorf(
			"the certificate of %q has no name like %s://CLUSTER/ROLE/NAME: "+
				"issue it with `cert issue`", c.Subject.CommonName, scheme)
	}
	u := c.URIs[0]
	role, name, _ := strings.Cut(strings.TrimPrefix(u.Path, "/"), "/")
	i := Identity{u.Host, tcp.Principal{Role: role, Name: name, Token: readTokenID(c)}}
	if err := i.Check(); err != nil {
		return i, fmt.Errorf("the certificate %s: %w", u, err)
	}
	if i.String() != u.String() { // a user, a query, or letters written as %41
		return i, fmt.Errorf("the certificate %s: want just %s", u, i)
	}
	return i, nil
}

package hyperdrive

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/ringfence/ringfence/actor/workers/js/internal/rawtcp"
)

// sslRequest asks a PostgreSQL server for TLS: its length, and the code 80877103.
const sslRequest = "\x00\x00\x00\x08\x04\xd2\x16\x2f"

// Secure upgrades a new connection to the database, unless the connection string turns TLS off.
//
// Without sslmode, a public address gets verify-full, because the password and the data cross the
// internet. Any other gets prefer: an operator has allowed it, and it rarely has a trusted
// certificate.
func (d *Database) Secure(ctx context.Context, c *rawtcp.Conn, isPublic bool) error {
	if !d.byAddress || !isPublic {
		return d.upgrade(ctx, c)
	}

	strict := Database{Host: d.Host, verify: rawtcp.VerifyFull}
	if err := strict.upgrade(ctx, c); err != nil {
		return fmt.Errorf("%w; a public address defaults to sslmode=verify-full, so give the nodes "+
			"its CA in SSL_CERT_FILE, or add sslmode=require to accept any certificate, or "+
			"sslmode=disable", err)
	}
	return nil
}

func (d *Database) upgrade(ctx context.Context, c *rawtcp.Conn) error {
	if d.verify == "" {
		return nil
	}
	if _, err := io.WriteString(c, sslRequest); err != nil {
		return err
	}
	var answer [1]byte // any further byte would be plain text that passes for protected
	if _, err := io.ReadFull(c, answer[:]); err != nil {
		return err
	}
	switch {
	case answer[0] == 'S':
		_, err := c.Secure(ctx, rawtcp.TLS{Name: d.Host, Verify: d.verify})
		return err
	case answer[0] == 'N' && d.optional:
		return nil
	}
	return errors.New("the server declines TLS; turn it on there, or change sslmode in the " +
		"connection string")
}

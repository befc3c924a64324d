package hyperdrive

import (
	"context"
	"errors"
	"io"

	"github.com/ringfence/ringfence/actor/js/internal/rawtcp"
)

// sslRequest asks a PostgreSQL server for TLS: its length, and the code 80877103.
const sslRequest = "\x00\x00\x00\x08\x04\xd2\x16\x2f"

// Secure upgrades a new connection to the database, if the connection string asks for that.
func (d *Database) Secure(ctx context.Context, c *rawtcp.Conn) error {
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

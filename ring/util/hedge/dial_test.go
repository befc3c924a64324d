package hedge

import (
	"context"
	"errors"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

func TestSilentAddressHidesNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		refused, began := errors.New("refused"), time.Now()
		dial := func(ctx context.Context, addr string) (net.Conn, error) {
			switch addr {
			case "silent":
				<-ctx.Done()
				return nil, ctx.Err()
			case "closed":
				return nil, refused
			}
			c, _ := net.Pipe()
			return c, nil
		}

		c, err := DialFirst(t.Context(), []string{"silent", "closed", "up"}, dial)
		if c == nil || err != nil || time.Since(began) != Pause {
			t.Errorf("got %v after %v", err, time.Since(began))
		}
		if _, err := DialFirst(t.Context(), []string{"closed"}, dial); err != refused {
			t.Errorf("got %v", err)
		}
	})
}

package storecmd

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/shell/hook"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/transport/client"
)

// ListWarnings returns the warnings of dev and deploy about a project's stores.
func ListWarnings(ctx context.Context, cl *client.Client, o *hook.Outline) (all []string) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second) // a busy database must not hold them up
	defer cancel()

	all = deploy.DescribeSkipped(ctx, cl, o.Skipped)

	place := ""
	if _, isLogin := cl.DescribeToken(); isLogin { // without the flag, the command reaches dev
		place = " --remote"
	}
	if o.Preview != "" {
		place += " --name " + o.Preview
	}
	for _, db := range o.Databases {
		switch m, err := findMigrations(ctx, cl, db); {
		case errors.Is(err, errNoMigrations):
		case err != nil:
			all = append(all, err.Error())
		case len(m.pending) > 0:
			const shown = 10
			names := strings.Join(m.pending[:min(len(m.pending), shown)], ", ")
			if len(m.pending) > shown {
				names += fmt.Sprintf(" and %d more", len(m.pending)-shown)
			}
			all = append(all, fmt.Sprintf("the database %s has pending migrations (%s); run "+
				"`d1 migrations apply %s%s`", db.Binding, names, db.Binding, place))
		}
	}
	return all
}

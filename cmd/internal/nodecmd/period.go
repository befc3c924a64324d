package nodecmd

import (
	"errors"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/backupcmd"
	"github.com/ringfence/ringfence/node/health"
)

// period is the value of a flag: a positive duration that may have days and weeks.
type period time.Duration

func (p *period) Set(s string) error {
	d, err := backupcmd.ParseDays(s)
	if err != nil || d == 0 {
		return errors.New("want a positive time with its unit, such as 12h or 7d")
	}

	*p = period(d)
	return nil
}

func (p *period) String() string { return health.Days(time.Duration(*p)) }

func (*period) Type() string { return "duration" }

package nodecmd

import (
	"errors"
	"time"

	"github.com/ringfence/ringfence/node/health"
	"github.com/ringfence/ringfence/ring/util/duration"
)

// period is the value of a flag: a positive duration that may have days and weeks.
type period time.Duration

func (p *period) Set(s string) error {
	d, err := duration.Parse(s)
	if err != nil || d <= 0 {
		return errors.New("want a positive time with its unit, such as 12h or 7d")
	}

	*p = period(d)
	return nil
}

func (p *period) String() string { return health.Days(time.Duration(*p)) }

func (*period) Type() string { return "duration" }

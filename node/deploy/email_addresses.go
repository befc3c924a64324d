package deploy

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor/workers/email"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/node/deploy/plan"
)

// chooseEmail returns what the table's owner gets. The key of a Wrangler file fails no deployment:
// see plan.Email.
func chooseEmail(u *Upload, o *Options) (*plan.Email, error) {
	switch takes := o.TakeEmailFrom != ""; {
	case o.EmailAddresses != nil:
		return &plan.Email{Addresses: o.EmailAddresses, TakeFrom: o.TakeEmailFrom}, nil
	case takes && len(u.EmailAddresses) == 0:
		return nil, errors.New("--take-email-from needs the key addresses, or --email-address")
	case takes:
		return &plan.Email{Addresses: u.EmailAddresses, TakeFrom: o.TakeEmailFrom}, nil
	case u.EmailAddresses == nil:
		return nil, nil
	}
	return &plan.Email{Addresses: u.EmailAddresses, FromFile: true}, nil
}

// warnOfEmail names the addresses of a complete deployment that no mail can reach.
func (d *deployment) warnOfEmail(ctx context.Context) {
	r := &d.result
	if d.change.Code == nil || d.change.Code.Dev || len(r.EmailAddresses) == 0 {
		return
	}

	if d.handlers != nil && !slices.Contains(d.handlers, program.Email) {
		r.Warnings = append(r.Warnings, fmt.Sprintf("%s has email addresses but no handler email, "+
			"so its mail is deferred until it bounces; %v, or deploy with --email-address none",
			r.Worker, email.ErrNoHandler))
	}

	o, err := readOverview(ctx, d.sender, &request{Brief: true})
	if err == nil {
		err = o.CheckEmail(r.EmailAddresses...)
	}
	if err != nil {
		r.Warnings = append(r.Warnings, err.Error())
	}
}

// CheckEmail returns an error unless a process takes mail for each of some clean addresses.
func (o *Overview) CheckEmail(addresses ...string) error {
	if len(o.emailDomains) == 0 {
		return errors.New("the email addresses have no effect, because no node or gateway takes " +
			"mail; start one with --lmtp and --email-domains")
	}

	unserved := slices.DeleteFunc(slices.Clone(addresses),
		func(address string) bool { return servesAddress(o.emailDomains, address) })
	if len(unserved) > 0 {
		return fmt.Errorf("no mail arrives for %s; add each domain to --email-domains",
			strings.Join(unserved, ", "))
	}
	return nil
}

// servesAddress reports whether mail for one of some domains can match a clean address.
func servesAddress(domains email.Domains, address string) bool {
	return domains.Has(address) || strings.HasPrefix(address, "*@") && slices.ContainsFunc(domains,
		func(domain string) bool { return plan.EmailRouter{address: "-"}.Find("*@"+domain) != "" })
}

func (r *reports) noteEmailDomains(report *plan.Report, domains email.Domains) {
	if report == nil {
		return
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	if t, ok := r.all[report.Process]; ok {
		t.emailDomains = domains
		r.all[report.Process] = t
	}
}

// emailDomains returns the domains for which some process takes mail, sorted.
func (r *reports) emailDomains() (all []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.forget()

	for _, t := range r.all {
		all = append(all, t.emailDomains...)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

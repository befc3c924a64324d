package deploy

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/node/ops"
)

// ForeseenClass is a class of a Worker that may not be deployed yet.
type ForeseenClass struct {
	Name       string // in the cluster
	Secret     []byte // nil unless it is deployed or reserved
	IsDeployed bool
}

// ForeseeClasses returns the classes that a Worker has, or would get from a deployment now, by
// their names in its code.
func ForeseeClasses(ctx context.Context, s Sender, worker string,
	classes []string) (map[string]ForeseenClass, error) {
	d := &deployment{asker: asker{sender: s}}
	if err := d.checkMembers(ctx); err != nil {
		return nil, err
	}
	var code plan.Code
	for _, m := range d.members {
		code.GoClasses = append(code.GoClasses, m.Classes...)
		code.Reserved = append(code.Reserved, m.Reserved...)
	}

	names, err := FetchNames(ctx, s)
	if err != nil {
		return nil, err
	}

	reserved := names.Reservations()
	all := map[string]ForeseenClass{}
	for _, class := range classes {
		name := names.ForeseeName(worker, class, &code)
		c, isDeployed := names.Classes[name]
		if !isDeployed {
			c = reserved[name]
		}
		all[class] = ForeseenClass{name, c.Secret, isDeployed}
		code.Reserved = append(code.Reserved, name)
	}
	return all, nil
}

// FetchNames returns the cluster's classes with the secrets of their IDs, which List would hide.
func FetchNames(ctx context.Context, s Sender) (names plan.Names, _ error) {
	page, err := ops.New(s, []string{""}, askTime).Storage(ctx,
		ops.StorageRequest{Object: TableID.String(), Prefix: KeyNames, Limit: 1})
	if err == nil && len(page.Storage) > 0 {
		err = actor.Unmarshal(page.Storage[0].Value, &names)
	}
	if err != nil {
		return names, fmt.Errorf("cannot read the names of the classes: %w", err)
	}
	return names, nil
}

// AcceptOldIDs marks classes whose objects are imported with their IDs from Cloudflare. They need
// not be deployed yet. It returns when all processes that answer know the mark.
func AcceptOldIDs(ctx context.Context, s Sender, classes []string) (warnings []string, _ error) {
	d := &deployment{asker: asker{sender: s}}
	if err := d.markClasses(ctx, classes); err != nil {
		return nil, fmt.Errorf("cannot import old IDs: %w", err)
	}
	t, _, err := List(ctx, s)
	if err != nil {
		return nil, err
	}
	for _, name := range classes {
		if c, known := t.Names.Classes[name]; !known || c.Deleted {
			warnings = append(warnings, "no Worker has the class "+name+" yet")
		}
	}
	_, err = d.await(ctx, func(r *response) ([]string, error) {
		return plan.Behind(r.Reports, t.Head.Number), nil
	})
	return warnings, err
}

// markClasses imports the marks as it would the names in an export: see Service.Adopt.
func (d *deployment) markClasses(ctx context.Context, classes []string) error {
	if err := d.checkMembers(ctx); err != nil {
		return err
	}

	names, _ := actor.Marshal(plan.Names{OldIDs: classes}) // these types cannot fail
	line, _ := json.Marshal(&ops.Exported{Object: TableID.String(),
		Storage: []ops.Entry{{Key: KeyNames, Value: names}}})
	return ops.New(d.sender, []string{""}, askTime).Change(ctx,
		ops.ChangeRequest{Object: TableID.String(), Line: line})
}

package storecmd

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/cmd/internal/shell/hook"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/transport/client"
)

// findBinding returns a store of the Wrangler file, by its binding or by its key. It takes no other
// name, because a typing error would create a store.
//
// The key is that of the deployed Worker only after readDeployed. Commands also look before they
// connect, so that an error in the file needs no cluster.
func (t *target) findBinding(kind binding.Kind, name string) (binding.Binding, error) {
	outline, err := hook.Workers.ReadOutline(t.Project)
	if err != nil {
		return binding.Binding{}, err
	}
	return findBindingIn(outline, kind, name)
}

func findBindingIn(outline *hook.Outline, kind binding.Kind, name string) (binding.Binding, error) {
	var all []binding.Binding
	var names, keys []string
	for _, b := range outline.External {
		if b.Kind == kind {
			all = append(all, b)
			names, keys = append(names, b.Name), append(keys, b.Target)
		}
	}
	previewKey := binding.Preview(outline.Preview).Key(name)
	remedy := "use " + strings.Join(names, " or ")
	switch i := slices.Index(names, name); {
	case i >= 0:
		return all[i], nil
	case slices.Contains(keys, name):
		return all[slices.Index(keys, name)], nil
	case outline.Preview != "" && slices.Contains(keys, previewKey):
		return all[slices.Index(keys, previewKey)], nil
	case len(names) == 0:
		remedy = "add it to the Wrangler file, or check --config and --env"
	}
	return binding.Binding{}, fmt.Errorf("cannot find %s among the %s of the Worker %s; %s",
		cli.Shown(name), kind, outline.Worker, remedy)
}

// readDeployed makes the Wrangler file's bindings lead to the stores that they have in the cluster.
func (t *target) readDeployed(ctx context.Context, cl *client.Client) (err error) {
	if t.Project.Deployed, err = deploy.ListBindings(ctx, cl); err != nil {
		return fmt.Errorf("cannot tell which stores the Worker binds: %w", err)
	}
	return nil
}

// findDeployedKey returns the key that a binding of the Wrangler file has in the cluster.
func (t *target) findDeployedKey(ctx context.Context, cl *client.Client,
	b binding.Binding) (string, error) {
	if err := t.readDeployed(ctx, cl); err != nil {
		return "", err
	}
	outline, err := hook.Workers.ReadOutline(t.Project)
	if err != nil {
		return "", err
	}

	t.warnOfSkipped(ctx, cl, outline, b.Name)
	b, err = findBindingIn(outline, b.Kind, b.Name)
	if err != nil {
		return "", err
	}
	return b.Target, t.checkPreviewBinds(b)
}

// checkPreviewBinds refuses a store that the preview of --name does not have yet. Nothing would
// ever delete that of a mistyped name.
func (t *target) checkPreviewBinds(b binding.Binding) error {
	isSame := func(o plan.BoundStore) bool { return o.Target == b.Target }
	if t.Project.Preview == "" || slices.ContainsFunc(t.Project.Deployed.ListBound(b.Kind), isSame) {
		return nil
	}
	return fmt.Errorf("cannot use the binding %s: no preview %s has it; first run deploy --name %[2]s",
		b.Name, t.Project.Preview)
}

// warnOfSkipped warns if the placeholder of the named binding is the key of a store with data.
func (t *target) warnOfSkipped(ctx context.Context, cl *client.Client, o *hook.Outline,
	name string) {
	skipped := slices.DeleteFunc(slices.Clone(o.Skipped),
		func(b binding.Binding) bool { return b.Name != name })
	for _, text := range deploy.DescribeSkipped(ctx, cl, skipped) {
		fmt.Fprintf(t.command.ErrOrStderr(), "Warning: %s\n", text)
	}
}

// findDatabase returns a database of the Wrangler file, by its binding, its name or its key.
func (t *target) findDatabase(name string) (binding.Database, error) {
	outline, err := hook.Workers.ReadOutline(t.Project)
	if err != nil {
		return binding.Database{}, err
	}
	return findDatabaseIn(outline, name)
}

func findDatabaseIn(outline *hook.Outline, name string) (binding.Database, error) {
	for _, db := range outline.Databases {
		if db.Binding == name {
			return db, nil
		}
	}
	for _, db := range outline.Databases {
		if name != "" && (db.Name == name || db.Key == name) {
			return db, nil
		}
	}
	b, err := findBindingIn(outline, binding.D1, name)
	if err == nil && b.Name != name { // the key that a preview replaces
		return findDatabaseIn(outline, b.Name)
	}
	return binding.Database{}, err
}

// addDatabaseTarget is addTarget for a command that calls dialDatabase.
func addDatabaseTarget(c *cobra.Command) *target {
	t := addStoreTarget(c)
	c.Flags().BoolVarP(&t.yes, "yes", "y", false,
		"use the database even if another Worker binds it under another database_name")
	return t
}

// dialDatabase connects, and returns a database of the Wrangler file with the key that it has in
// that cluster. The caller must call done.
func (t *target) dialDatabase(name string) (_ context.Context, _ *client.Client,
	db binding.Database, done func(), err error) {
	if db, err = t.findDatabase(name); err != nil {
		return nil, nil, db, nil, err
	}
	ctx, cl, done, err := t.Dial()
	if err != nil {
		return nil, nil, db, nil, err
	}

	if db, err = t.findDeployedDatabase(ctx, cl, db.Binding); err != nil {
		done()
		return nil, nil, db, nil, err
	}
	return ctx, cl, db, done, nil
}

func (t *target) findDeployedDatabase(ctx context.Context, cl *client.Client,
	name string) (none binding.Database, _ error) {
	if err := t.readDeployed(ctx, cl); err != nil {
		return none, err
	}
	outline, err := hook.Workers.ReadOutline(t.Project)
	if err != nil {
		return none, err
	}
	b, err := findBindingIn(outline, binding.D1, name)
	if err != nil {
		return none, err
	}

	t.warnOfSkipped(ctx, cl, outline, b.Name)
	if err := t.checkPreviewBinds(b); err != nil {
		return none, err
	}
	if err := deploy.CheckDatabaseID(t.Project.Deployed, outline.Worker, b); err != nil {
		return none, fmt.Errorf("cannot use the database: %w", err)
	}
	text := deploy.DescribeOtherName(t.Project.Deployed, outline.Worker, b)
	if text != "" && !t.yes {
		return none, fmt.Errorf("cannot use the database: %s; remove database_id to get a "+
			"database of its own, or pass --yes to share that one", text)
	}
	return findDatabaseIn(outline, name)
}

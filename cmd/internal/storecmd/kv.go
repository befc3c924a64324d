package storecmd

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/transport/client"
)

func newKVCommand(a *shell.App) *cobra.Command {
	return newCommandGroup("kv", "Read and write a Worker's KV namespaces",
		newCommandGroup("key", "Read and write single keys", newKVGetCommand(a), newKVPutCommand(a),
			newKVDeleteCommand(a), newKVListCommand(a)),
		newCommandGroup("bulk", "Dump, write, read or delete many keys", newKVBulkPutCommand(a),
			newKVBulkDumpCommand(a), newKVBulkGetCommand(a), newKVBulkDeleteCommand(a)))
}

// kvTarget has the flags that select a namespace.
type kvTarget struct {
	*target
	a           *shell.App
	binding, id string
	preview     *bool
	reader      kvReader // set by useNamespace
}

func addKVTarget(a *shell.App, c *cobra.Command) *kvTarget {
	t := &kvTarget{target: addStoreTarget(c), a: a}
	c.Flags().StringVar(&t.binding, "binding", "", "the `name` of the namespace's binding")
	c.Flags().StringVar(&t.id, "namespace-id", "",
		"the namespace's `ID`, instead of --binding; an ID of 32 hexadecimal digits needs no "+
			"Wrangler file")
	t.preview = c.Flags().Bool("preview", false,
		"for Wrangler scripts, which pass --preview false; there are no preview namespaces")
	return t
}

// findNamespace returns a binding without a name for an ID that needs no Wrangler file.
func (t *kvTarget) findNamespace() (none binding.Binding, _ error) {
	if (t.binding == "") == (t.id == "") {
		return none, shell.Usagef(t.command, "give either --binding or --namespace-id")
	}
	if *t.preview {
		return none, shell.Usagef(t.command, "there are no preview namespaces; dev has its own "+
			"data, so pass --local instead of --preview")
	}
	if key, ok := binding.NormalizeID(t.id); ok && t.Project.Preview == "" {
		return binding.Binding{Kind: binding.KV, Target: key}, nil
	}
	return t.findBinding(binding.KV, t.binding+t.id)
}

// findNamespaceKey returns the key that a result of findNamespace has in the cluster.
func (t *kvTarget) findNamespaceKey(ctx context.Context, cl *client.Client,
	b binding.Binding) (string, error) {
	if b.Name != "" {
		return t.findDeployedKey(ctx, cl, b)
	}
	if !binding.IsDerivedID(b.Target) {
		return b.Target, nil
	}
	if err := t.readDeployed(ctx, cl); err != nil {
		return "", err
	}
	return t.Project.Deployed.ChooseKey(binding.StoreEntry{Kind: b.Kind, ID: b.Target}, nil), nil
}

// useNamespace connects to the namespace, and runs use. Its errors begin with "cannot ACTION".
func (t *kvTarget) useNamespace(action string, use func(context.Context, actor.Ref) error) error {
	b, err := t.findNamespace()
	if err != nil {
		return err
	}
	ctx, cl, done, err := t.Dial()
	if err != nil {
		return err
	}
	defer done()
	key, err := t.findNamespaceKey(ctx, cl, b)
	if err != nil {
		return err
	}

	namespace := cl.Object(binding.ClassKV, key)
	t.reader = calledKV{namespace}
	if records := t.openRecords(cl); records != nil {
		t.reader = storedKV{records, namespace.ID()}
	}
	if err := use(ctx, namespace); err != nil {
		return fmt.Errorf("cannot %s: %w", action, err)
	}
	return nil
}

// reportChange prints a sentence that ends with the namespace, or with --json the fields.
func (t *kvTarget) reportChange(namespace actor.Ref, sentence string, fields map[string]any) error {
	if t.JSON {
		fields["namespace"] = namespace.ID().Key
		return shell.WriteJSON(t.a.Out, fields)
	}
	_, err := fmt.Fprintf(t.a.Out, "%s %v.\n", sentence, namespace.ID())
	return err
}

package backupcmd

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/backup"
	"github.com/ringfence/ringfence/store/backup/bucket"
)

// backupReader is what `backup list` and `backup verify` share. They need no cluster.
type backupReader struct {
	cluster string
	asJSON  bool
}

func (r *backupReader) add(c *cobra.Command) {
	c.Args = shell.Exactly(1)
	addKeyFlag(c)
	c.Flags().StringVar(&r.cluster, "cluster", "",
		"select the cluster with this `ID` or ID prefix")
	c.Flags().BoolVar(&r.asJSON, "json", false, "print JSON")
	c.ValidArgsFunction = func(_ *cobra.Command, args []string,
		_ string) ([]string, cobra.ShellCompDirective) {
		if len(args) > 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return nil, cobra.ShellCompDirectiveFilterDirs
	}
	_ = c.RegisterFlagCompletionFunc("cluster", completeCluster) // fails only for an unknown flag
}

// completeCluster completes the clusters under the URL that is the command's argument.
func completeCluster(_ *cobra.Command, args []string,
	typed string) (out []string, _ cobra.ShellCompDirective) {
	ctx, cancel := context.WithTimeout(context.Background(), shell.CompleteTime)
	defer cancel()
	if b, err := bucket.Open(strings.Join(args, "")); err == nil {
		ids, _ := backup.Clusters(ctx, b) // after an error, nothing is completed
		for _, id := range ids {
			if strings.HasPrefix(id.String(), typed) {
				out = append(out, id.String())
			}
		}
	}
	return out, cobra.ShellCompDirectiveNoFileComp
}

// open returns the bucket, and the clusters in it that the user wants: one at least.
func (r *backupReader) open(c *cobra.Command, url string) (bucket.Bucket, []ring.ClusterID, error) {
	if _, err := readKeyFlag(c); err != nil {
		return nil, nil, err
	}
	b, err := openBucket(c, url)
	if err != nil {
		return nil, nil, shell.Usagef(c, "%v", err)
	}
	ids, err := backup.Clusters(c.Context(), b)
	switch {
	case err != nil:
		return nil, nil, err
	case len(ids) == 0:
		return nil, nil, backup.ErrNone(c.Context(), b)
	}
	var names []string
	var wanted []ring.ClusterID
	for _, id := range ids {
		if strings.HasPrefix(id.String(), strings.ToLower(strings.TrimSpace(r.cluster))) {
			wanted = append(wanted, id)
		}
		names = append(names, id.String())
	}
	if len(wanted) > 0 {
		return b, wanted, nil
	}
	return nil, nil, fmt.Errorf("there is no backup of cluster %s in %s; there is %s",
		cli.Shown(r.cluster), b, strings.Join(names, ", "))
}

// print prints a result as JSON, or its text.
func (r *backupReader) print(a *shell.App, result fmt.Stringer) error {
	if r.asJSON {
		return shell.WriteJSON(a.Out, result)
	}
	_, err := fmt.Fprint(a.Out, result.String())
	return err
}

// writeLines writes each text on a line of its own, after a word.
func writeLines(b *strings.Builder, word string, texts ...string) {
	const shown = 20
	for i, text := range texts {
		if i == shown {
			fmt.Fprintf(b, "and %d more; --json has all\n", len(texts)-i)
			return
		}
		if text != "" {
			fmt.Fprintf(b, "%s: %s\n", word, cli.OnLine(shell.OneLine(text)))
		}
	}
}

package cmd

import (
	"context"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/transport/client"
)

// addCompletion makes shells complete classes, objects, methods and nodes. The command completion
// prints the scripts for bash, zsh and fish.
func addCompletion(a *shell.App, root *cobra.Command) {
	type completion = func(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective)
	first := func(f func(*cobra.Command, string) ([]string, cobra.ShellCompDirective)) completion {
		return func(c *cobra.Command, args []string,
			typed string) ([]string, cobra.ShellCompDirective) {
			if len(args) > 0 {
				return nil, cobra.ShellCompDirectiveNoFileComp
			}
			return f(c, typed)
		}
	}
	by := map[string]completion{
		"call": func(c *cobra.Command, args []string,
			typed string) ([]string, cobra.ShellCompDirective) {
			switch len(args) {
			case 0:
				return completeObject(a, c, typed)
			case 1:
				return completeMethod(a, args[0], typed), cobra.ShellCompDirectiveNoFileComp
			}
			return nil, cobra.ShellCompDirectiveDefault // @FILE
		},
		"tail": func(c *cobra.Command, _ []string,
			typed string) ([]string, cobra.ShellCompDirective) {
			return completeObject(a, c, typed)
		},
		"objects": first(func(c *cobra.Command, typed string) ([]string, cobra.ShellCompDirective) {
			return completeClass(a, c, typed, ""), cobra.ShellCompDirectiveNoFileComp
		}),
		"leave": first(completeNode), "remove": first(completeNode), "profile": first(completeNode),
	}
	by["find"], by["runs"] = by["objects"], by["objects"]
	for _, name := range []string{"where", "inspect", "storage", "sql", "export", "delete",
		"resume", "rewind"} {
		by[name] = first(func(c *cobra.Command, typed string) ([]string, cobra.ShellCompDirective) {
			return completeObject(a, c, typed)
		})
	}
	root.InitDefaultCompletionCmd()
	for _, c := range root.Commands() {
		if f := by[c.Name()]; f != nil {
			c.ValidArgsFunction = f
		}
		if c.Name() == "runs" {
			for _, repair := range c.Commands() {
				repair.ValidArgsFunction = by["inspect"]
				if repair.Flag("from") != nil {
					_ = repair.RegisterFlagCompletionFunc("from", completeStep) // the flag exists
				}
			}
		}
		// Without a shell that it knows, completion would print its help and succeed.
		if c.Name() == "completion" {
			c.Args, c.RunE = cobra.ArbitraryArgs, shell.NeedCommand
		}
	}
}

func completeClass(a *shell.App, c *cobra.Command, typed, end string) (out []string) {
	var names []string
	for _, class := range a.Classes {
		if hosting.ClassOf(class).Options().Family == nil {
			names = append(names, class.Name())
		}
	}
	// Without a cluster, the program's own classes must not wait long.
	askServersFor(c, shell.CompleteTime/4, func(ctx context.Context, cl *client.Client,
		at []string) {
		deployed, _ := ops.At(cl, at...).ScriptClasses(ctx) // after an error there are none
		names = append(names, deployed...)
		if all, err := ops.At(cl, at...).ListRunClasses(ctx); err == nil {
			for _, w := range all.Workflows {
				names = append(names, w.Class)
				if c.Name() == "runs" {
					names = append(names, w.Name)
				}
			}
		}
	})
	for _, name := range names {
		if strings.HasPrefix(name, typed) {
			out = append(out, name+end)
		}
	}
	return out
}

func completeMethod(a *shell.App, object, typed string) (out []string) {
	class, _, _ := strings.Cut(object, "/")
	for _, c := range a.Classes {
		if c.Name() != class {
			continue
		}
		for _, m := range hosting.ClassOf(c).Methods() {
			if strings.HasPrefix(m, typed) {
				out = append(out, m)
			}
		}
	}
	return out
}

// completeStep completes the steps from which the run in args may be restarted.
func completeStep(c *cobra.Command, args []string,
	typed string) (out []string, _ cobra.ShellCompDirective) {
	if len(args) == 0 || !strings.Contains(args[0], "/") {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	askServers(c, func(ctx context.Context, cl *client.Client, servers []string) {
		found, err := ops.At(cl, servers...).Inspect(ctx, args[0])
		if err != nil || found.Run == nil {
			return
		}
		for _, s := range found.Run.Steps {
			name := s.Describe()
			isShown := !strings.ContainsAny(name, "\n\t") && cli.Plain([]byte(name))
			if !s.Undo && s.Within == "" && isShown && strings.HasPrefix(name, typed) {
				out = append(out, name)
			}
		}
	})
	return out, cobra.ShellCompDirectiveNoFileComp
}

// completeObject completes first the class, and then the key from the stored objects.
func completeObject(a *shell.App, c *cobra.Command,
	typed string) (out []string, _ cobra.ShellCompDirective) {
	class, prefix, hasKey := strings.Cut(typed, "/")
	if !hasKey {
		return completeClass(a, c, typed, "/"),
			cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveNoSpace
	}
	askServers(c, func(ctx context.Context, cl *client.Client, servers []string) {
		found, err := ops.At(cl, servers...).Objects(ctx,
			ops.ObjectsRequest{Class: class, Prefix: prefix, Limit: 100})
		if err != nil {
			return
		}
		for _, o := range found.Objects {
			// A shell cannot show other keys.
			if !strings.ContainsAny(o.Key, "\n\t") && cli.Plain([]byte(o.Key)) {
				out = append(out, o.Object)
			}
		}
	})
	return out, cobra.ShellCompDirectiveNoFileComp
}

func completeNode(c *cobra.Command, typed string) (out []string, _ cobra.ShellCompDirective) {
	askServers(c, func(ctx context.Context, cl *client.Client, servers []string) {
		s, err := shell.StatusFrom(ctx, cl, servers)
		if err != nil {
			return
		}
		for _, n := range s.Nodes {
			if strings.HasPrefix(n.ID, typed) {
				out = append(out, n.ID+"\t"+n.Addr+" "+n.State)
			}
		}
	})
	return out, cobra.ShellCompDirectiveNoFileComp
}

// askServers calls f with a client of --server. If the cluster does not answer, nothing is
// completed.
func askServers(c *cobra.Command, f func(context.Context, *client.Client, []string)) {
	askServersFor(c, shell.CompleteTime, f)
}

func askServersFor(c *cobra.Command, d time.Duration,
	f func(context.Context, *client.Client, []string)) {
	servers, err := c.Flags().GetStringSlice("server")
	if err != nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), d)
	defer cancel()
	dir, err := c.Flags().GetString("tls")
	if err != nil {
		return
	}
	l, err := shell.FindLogin(c, shell.Login{Servers: servers, TLS: dir}, shell.AllSaved)
	if err != nil {
		return
	}
	cl, err := shell.DialServers(ctx, l.Servers, client.Options{TLS: l.TLS, Token: l.Token})
	if err != nil {
		return
	}
	defer cl.Close()
	f(ctx, cl, l.Servers)
}

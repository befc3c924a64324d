package objectcmd

import (
	"errors"
	"fmt"
	"log/slog"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/codec"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/tracing"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/node/access"
	"github.com/ringfence/ringfence/node/admin"
	"github.com/ringfence/ringfence/transport/client"
	"github.com/ringfence/ringfence/transport/secure"
)

// NewCall returns the command call.
func NewCall(a *shell.App) *cobra.Command {
	var f shell.ClientFlags
	var key string
	var user actor.Principal
	c := &cobra.Command{
		Use:   "call CLASS/KEY METHOD [JSON]…",
		Short: "Call a method of an object and print its result as JSON",
		Long: `Call a method of an object and print its result as JSON.

An argument is a JSON value. A Go method takes at most one, and a JavaScript
method any number. Protect the double quotes of a string from the shell:
'"text"'. @FILE reads an argument from a file, and - from standard input.
Unknown fields are rejected, as is null for a number or a string.

Exit code 3 means that the call failed but may have run. With --idempotency-key
it is safe to retry: the call takes effect once, and a retry returns the
original result.

--as and --as-role impersonate a user: the method and Authorize see that caller,
as if Authenticate had returned it. With --tls, this requires a gateway or node
certificate.`,
		Example: fmt.Sprintf(
			"  %s call Counter/hello Increment 1\n"+
				"  %s call Counter/hello Get --server 127.0.0.1:7430\n"+
				"  %s call Map/settings Put @settings.json",
			a.Name, a.Name, a.Name,
		),
		Args: shell.Between(2, 2+codec.MaxArguments),
	}
	f.Add(c)
	f.AddPlace(c)
	c.Flags().Bool("json", true, "has no effect: the output is always JSON")
	c.Flags().StringVar(
		&key, "idempotency-key", "",
		"`name` of this call; calls with the same name and argument take effect only once",
	)
	c.Flags().StringVar(&user.Name, "as", "",
		"call as the user with this `name`; with --tls, this requires a gateway or node "+
			"certificate")
	c.Flags().StringVar(&user.Role, "as-role", "", "call as a user with this `role`")
	c.Flags().String("trace", "",
		"make the call part of the trace with this `ID`: 32 hexadecimal digits, or a traceparent")
	c.RunE = func(c *cobra.Command, args []string) error {
		id, err := actor.ParseID(args[0])
		if err != nil {
			return shell.Usagef(c, "%v", err)
		}
		values := make([][]byte, len(args)-2)
		for i, text := range args[2:] {
			if values[i], err = cli.ReadArgument(text, c.InOrStdin()); err != nil {
				return shell.Usagef(c, "%v", err)
			}
		}
		arg := codec.JoinArguments(values)
		var opts []actor.CallOption
		if c.Flags().Changed("idempotency-key") {
			if err := hosting.CheckIdempotencyKey(key); err != nil {
				return shell.Usagef(c, "--idempotency-key: %s", err.Message)
			}
			opts = append(opts, actor.Idempotent(key))
		}
		if err := checkUser(c, user, f.TLS); err != nil {
			return err
		}
		trace, err := shell.ReadTraceFlag(c)
		if err != nil {
			return err
		}
		ctx, cl, done, err := f.Dial(c, client.Options{Timeout: f.Timeout})
		if err != nil {
			return err
		}
		defer done()
		role := f.FindRole(cl)
		if user != (actor.Principal{}) {
			if err := checkClaim(role); err != nil { // that of a token
				return err
			}
		}
		// A program may send fields that the method does not know. A person who does so has
		// mistyped one.
		if len(values) == 1 {
			if err := admin.CheckArgument(ctx, cl, id.Class, args[1], arg); err != nil {
				if e, ok := errors.AsType[*actor.Error](err); ok {
					e.Object = id
				}
				return err
			}
		}
		if user != (actor.Principal{}) {
			ctx = actor.WithCaller(ctx, user)
		}
		ctx = tracing.With(ctx, trace)
		result, err := cl.CallJSON(ctx, id.Class, id.Key, args[1], arg, opts...)
		if len(values) > 1 && errors.Is(err, actor.ErrBadArgument) {
			return fmt.Errorf("%w\nonly a JavaScript method takes several arguments, and its "+
				"node needs 0.8.0", trimLease(err))
		} else if err != nil {
			return trimLease(err)
		}
		if len(result) == 0 {
			result = []byte("null")
		}
		_, err = fmt.Fprintf(a.Out, "%s\n", result)
		return err
	}
	return c
}

// trimLease removes epoch and token from an error, unless they help: the object has moved, or the
// outcome is unknown and the user must find the owner that had the call.
func trimLease(err error) error {
	e, ok := err.(*actor.Error)
	if !ok || e.Code == actor.CodeMoved || e.Code == actor.CodeNotOwner ||
		shell.ExitCode(e) == shell.ExitUnknown {
		return err
	}
	short := *e
	short.Epoch, short.Token = 0, 0
	return &short
}

// checkUser returns an error if a call with --as or --as-role would run as somebody else. A node
// does not refuse a user that the sender may not name: it takes the certificate's holder instead.
func checkUser(c *cobra.Command, user actor.Principal, tls string) error {
	for _, name := range []string{"as", "as-role"} {
		if f := c.Flag(name); f.Changed && f.Value.String() == "" {
			return shell.Usagef(c, "--%s is empty: give it a value, or leave it out", name)
		}
	}
	if user == (actor.Principal{}) || tls == "" {
		return nil
	}
	files, err := secure.Open(tls, slog.New(slog.DiscardHandler))
	if err != nil {
		return err
	}
	return checkClaim(files.Identity().Role)
}

func checkClaim(role string) error {
	if !access.ActsForUsers(role) {
		return fmt.Errorf("cannot call as a user: a certificate with the role %s may not act for "+
			"users; pass a gateway's certificate with --tls", role)
	}
	return nil
}

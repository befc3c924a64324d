package sqlite

import (
	"cmp"
	"database/sql"
	"database/sql/driver"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor/internal/misuse"
)

// convert returns the arguments as values that bind knows. It runs before SQLite does, because a
// driver.Valuer is the application's code.
func convert(args []any) ([]any, error) {
	out := args
	for i, arg := range args {
		switch arg.(type) {
		case nil, int, int64, float64, bool, string, []byte, time.Time:
			continue
		}
		if &out[0] == &args[0] {
			out = slices.Clone(args)
		}
		named, isNamed := arg.(sql.NamedArg)
		if isNamed {
			arg = named.Value
		}
		if _, isJSON := arg.(json.RawMessage); !isJSON {
			var err error
			if arg, err = driver.DefaultParameterConverter.ConvertValue(arg); err != nil {
				return nil, fmt.Errorf("sqlite: argument %d: %w", i+1, err)
			}
		}
		out[i] = arg
		if isNamed {
			out[i] = sql.Named(named.Name, arg)
		}
	}
	return out, nil
}

// parameter is a place for an argument in a statement.
type parameter struct {
	name   string // with its mark; empty for ?
	number int    // of $2, :2 and @2, and otherwise -1. For SQLite these are names
}

func parseParameters(count int, name func(int) string) (all []parameter, inOrder bool) {
	inOrder = true
	for i := range count {
		p := parameter{name(i), -1}
		if p.name != "" && p.name[0] != '?' {
			if n, err := strconv.ParseUint(p.name[1:], 10, 31); err == nil {
				p.number, inOrder = int(n), inOrder && int(n) == i+1
			}
		}
		all = append(all, p)
	}
	return all, inOrder
}

func isNamed(arg any) bool {
	_, ok := arg.(sql.NamedArg)
	return ok
}

// bind gives each parameter its argument. It returns the index of each one's argument, or nil if
// they are in order.
func (st *statement) bind(args []any, shortTimes bool) (from []int, _ error) {
	if !st.inOrder || len(args) != len(st.parameters) || slices.ContainsFunc(args, isNamed) {
		var err error
		if from, err = match(st.parameters, args); err != nil {
			return nil, fmt.Errorf("sqlite: %w; %w", err,
				misuse.ArgumentsError{Arguments: len(args), Parameters: len(st.parameters)})
		}
	}
	for i := range st.parameters {
		n := i
		if from != nil {
			n = from[i]
		}
		if err := st.bindOne(i+1, args[n], shortTimes); err != nil {
			return nil, fmt.Errorf("sqlite: argument %d: %w", n+1, err)
		}
	}
	return from, nil
}

// match returns the index of the argument for each parameter. A parameter takes the argument with
// its name, or else that with its number. The others take the arguments that are left, in order.
// Each parameter is filled once, and each argument is used.
func match(parameters []parameter, args []any) ([]int, error) {
	byName := map[string]int{}
	for i, arg := range args {
		if named, ok := arg.(sql.NamedArg); ok {
			name := strings.TrimLeft(named.Name, ":@$")
			if _, twice := byName[name]; twice {
				return nil, fmt.Errorf("the argument %q is given twice", named.Name)
			}
			byName[name] = i
		}
	}
	from, used := make([]int, len(parameters)), make([]bool, len(args))
	var open []int
	for i, p := range parameters {
		n, named := 0, false
		if p.name != "" && p.name[0] != '?' {
			n, named = byName[p.name[1:]]
		}
		switch {
		case named:
		case p.number < 0:
			open = append(open, i)
			continue
		case p.number == 0 || p.number > len(args) || isNamed(args[p.number-1]):
			return nil, fmt.Errorf("missing argument for the parameter %s", p.name)
		default:
			n = p.number - 1
		}
		from[i], used[n] = n, true
	}
	for n, arg := range args {
		switch named, isNamed := arg.(sql.NamedArg); {
		case used[n]:
		case isNamed:
			return nil, fmt.Errorf("the statement has no parameter %q", named.Name)
		case len(open) == 0:
			return nil, fmt.Errorf("no parameter takes argument %d", n+1)
		default:
			from[open[0]], open = n, open[1:]
		}
	}
	if len(open) > 0 {
		return nil, fmt.Errorf("missing argument for the parameter %s",
			cmp.Or(parameters[open[0]].name, fmt.Sprint(open[0]+1)))
	}
	return from, nil
}

func (st *statement) bindOne(at int, v any, shortTimes bool) error {
	switch v := v.(type) {
	case sql.NamedArg:
		return st.bindOne(at, v.Value, shortTimes)
	case int:
		return st.BindInt64(at, int64(v))
	case int64:
		return st.BindInt64(at, v)
	case float64:
		if math.IsNaN(v) {
			return errors.New("SQLite has no NaN, and would store NULL: pass nil if you want that")
		}
		return st.BindFloat(at, v)
	case bool:
		return st.BindBool(at, v)
	case string:
		return st.BindText(at, v)
	case []byte:
		return st.BindBlob(at, v)
	case json.RawMessage: // as a blob, SQLite's functions would take it for their binary JSON
		if shortTimes && v != nil {
			return st.BindRawText(at, v)
		}
		return st.BindBlob(at, v) // as the rows of a database with long times have it
	case time.Time:
		text, err := timeText(v, shortTimes)
		if err != nil {
			return err
		}
		return st.BindText(at, text)
	}
	return st.BindNull(at)
}

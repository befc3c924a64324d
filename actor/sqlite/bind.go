package sqlite

import (
	"database/sql"
	"database/sql/driver"
	"fmt"
	"strings"
	"time"
)

// timeForm is how a time is stored: always as long, so that texts sort by time.
const timeForm = "2006-01-02 15:04:05.000000000Z"

// bind gives the statement its arguments.
func (st *statement) bind(args []any) error {
	want, positional := st.BindCount(), 0
	for _, arg := range args {
		at := positional + 1
		if named, ok := arg.(sql.NamedArg); ok {
			if at = st.named(named.Name); at == 0 {
				return fmt.Errorf("sqlite: the statement has no parameter %q", named.Name)
			}
			arg = named.Value
		} else {
			positional++
		}
		if at > want {
			return fmt.Errorf("sqlite: there are %d arguments, and the statement has %d parameters",
				len(args), want)
		}
		v, err := driver.DefaultParameterConverter.ConvertValue(arg)
		if err != nil {
			return fmt.Errorf("sqlite: argument %d: %w", at, err)
		}
		if err := st.bindOne(at, v); err != nil {
			return err
		}
	}
	if len(args) < want {
		return fmt.Errorf("sqlite: there are %d arguments, and the statement has %d parameters",
			len(args), want)
	}
	return nil
}

// named returns the place of a parameter, which SQL writes as :name, @name or $name.
func (st *statement) named(name string) int {
	for _, mark := range []string{":", "@", "$"} {
		if at := st.BindIndex(mark + strings.TrimLeft(name, ":@$")); at > 0 {
			return at
		}
	}
	return 0
}

func (st *statement) bindOne(at int, v driver.Value) error {
	switch v := v.(type) {
	case int64:
		return st.BindInt64(at, v)
	case float64:
		return st.BindFloat(at, v)
	case bool:
		return st.BindBool(at, v)
	case string:
		return st.BindText(at, v)
	case []byte:
		return st.BindBlob(at, v)
	case time.Time:
		return st.BindText(at, v.UTC().Format(timeForm))
	}
	return st.BindNull(at)
}

package sqlite

import (
	"database/sql"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"sync"
	"time"
)

var (
	scannerType = reflect.TypeFor[sql.Scanner]()
	timeType    = reflect.TypeFor[time.Time]()
)

// scanner returns a function that stores a row in a T.
func scanner[T any](columns []string) (func(row []any, into *T) error, error) {
	t := reflect.TypeFor[T]()
	if t == reflect.TypeFor[map[string]any]() {
		return func(row []any, into *T) error {
			m := make(map[string]any, len(row))
			for i, v := range row {
				m[columns[i]] = v
			}
			reflect.ValueOf(into).Elem().Set(reflect.ValueOf(m))
			return nil
		}, nil
	}
	if t.Kind() != reflect.Struct || t == timeType || reflect.PointerTo(t).Implements(scannerType) {
		if len(columns) != 1 {
			return nil, fmt.Errorf("sqlite: the query has %d columns, and a %v takes one",
				len(columns), t)
		}
		return func(row []any, into *T) error {
			return assign(reflect.ValueOf(into).Elem(), columns[0], row[0])
		}, nil
	}
	fields := make([][]int, len(columns))
	byName := fieldsOf(t)
	for i, c := range columns {
		if fields[i] = byName[plain(c)]; fields[i] == nil {
			return nil, fmt.Errorf("sqlite: %v has no field for column %q: add one, or name it "+
				"with AS or a json tag", t, c)
		}
	}
	return func(row []any, into *T) error {
		v := reflect.ValueOf(into).Elem()
		for i, x := range row {
			f, err := v.FieldByIndexErr(fields[i])
			if err != nil {
				return fmt.Errorf("sqlite: column %q: %w", columns[i], err)
			}
			if err := assign(f, columns[i], x); err != nil {
				return err
			}
		}
		return nil
	}, nil
}

var structFields sync.Map // results of fieldsOf, by reflect.Type

// fieldsOf returns the index of each field of a struct, by the plain names of its columns.
func fieldsOf(t reflect.Type) map[string][]int {
	if known, ok := structFields.Load(t); ok {
		return known.(map[string][]int)
	}
	byName := map[string][]int{}
	for _, f := range reflect.VisibleFields(t) {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		if !f.IsExported() || f.Anonymous && name == "" {
			continue
		}
		if byName[plain(f.Name)] == nil { // the tag of another field wins
			byName[plain(f.Name)] = f.Index
		}
		if name != "" && name != "-" {
			byName[plain(name)] = f.Index
		}
	}
	structFields.Store(t, byName)
	return byName
}

// plain is a name as columns and fields are compared.
func plain(name string) string { return strings.ToLower(strings.ReplaceAll(name, "_", "")) }

func assign(into reflect.Value, column string, v any) error {
	err := set(into, v)
	if err != nil {
		err = fmt.Errorf("sqlite: column %q: %w", column, err)
	}
	return err
}

var errNull = errors.New("it is NULL: use a pointer, a sql.Null, or coalesce")

// set stores a value of SQLite. It loses nothing: what does not fit is an error.
func set(into reflect.Value, v any) error {
	if into.CanAddr() {
		if s, ok := into.Addr().Interface().(sql.Scanner); ok {
			switch s.(type) {
			case *sql.NullTime, *sql.Null[time.Time]:
				if t, err := toTime(v); err == nil {
					v = t
				}
			}
			return s.Scan(v)
		}
	}
	if into.Type() == timeType && v != nil {
		t, err := toTime(v)
		into.Set(reflect.ValueOf(t))
		return err
	}
	kind := into.Kind()
	switch {
	case kind == reflect.Pointer:
		if v == nil {
			into.SetZero()
			return nil
		}
		p := reflect.New(into.Type().Elem())
		into.Set(p)
		return set(p.Elem(), v)
	case kind == reflect.Interface && into.NumMethod() == 0:
		into.Set(reflect.Zero(into.Type()))
		if v != nil {
			into.Set(reflect.ValueOf(v))
		}
		return nil
	case v == nil && isBytes(into.Type()): // a nil []byte is stored as NULL
		into.SetZero()
		return nil
	case v == nil:
		return errNull
	}
	ok := false
	switch v := v.(type) {
	case int64:
		switch {
		case into.CanInt():
			if ok = !into.OverflowInt(v); ok {
				into.SetInt(v)
			}
		case into.CanUint():
			if ok = v >= 0 && !into.OverflowUint(uint64(v)); ok {
				into.SetUint(uint64(v))
			}
		case into.CanFloat():
			f := float64(v)
			if kind == reflect.Float32 {
				f = float64(float32(v))
			}
			if ok = f < 1<<63 && int64(f) == v; ok {
				into.SetFloat(f)
			}
		case kind == reflect.Bool:
			if ok = v == 0 || v == 1; ok {
				into.SetBool(v == 1)
			}
		}
	case float64:
		if ok = into.CanFloat() && !into.OverflowFloat(v); ok {
			into.SetFloat(v)
		}
	case string:
		if ok = kind == reflect.String; ok {
			into.SetString(v)
		} else if ok = isBytes(into.Type()); ok {
			into.SetBytes([]byte(v))
		}
	case []byte:
		if ok = isBytes(into.Type()); ok {
			into.SetBytes(v)
		}
	}
	if !ok {
		return fmt.Errorf("%.40v (%T) does not fit a %v", v, v, into.Type())
	}
	return nil
}

func isBytes(t reflect.Type) bool {
	return t.Kind() == reflect.Slice && t.Elem().Kind() == reflect.Uint8
}

// toTime reads a time as SQLite's functions write it, and as bind does.
func toTime(v any) (time.Time, error) {
	switch v := v.(type) {
	case int64:
		return time.Unix(v, 0).UTC(), nil
	case string:
		text := strings.Replace(v, "T", " ", 1)
		for _, form := range []string{"2006-01-02 15:04:05.999999999Z07:00",
			"2006-01-02 15:04:05.999999999", "2006-01-02 15:04", "2006-01-02"} {
			if t, err := time.Parse(form, text); err == nil {
				return t, nil
			}
		}
	}
	return time.Time{}, fmt.Errorf("%.40v (%T) is no time", v, v)
}

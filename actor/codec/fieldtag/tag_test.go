package fieldtag

import (
	"reflect"
	"testing"
)

func TestRead(t *testing.T) {
	for tag, want := range map[reflect.StructTag]Tag{
		``:                         {},
		`json:"a"`:                 {Name: "a"},
		`json:"-"`:                 {Name: "-", Ignored: true},
		`json:"-,"`:                {Name: "-", Options: []string{""}},
		`json:",omitempty,string"`: {Options: []string{"omitempty", "string"}},
		`json:"a" msgpack:"b"`:     {Name: "b"},
		`json:"a" msgpack:""`:      {Name: "a"},
	} {
		got := Read(reflect.StructField{Tag: tag}, "msgpack", "json")
		if !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %+v, want %+v", tag, got, want)
		}
	}
}

package build

import (
	"cmp"
	"slices"
)

// Difference is a class in which the programs of a cluster differ.
type Difference struct {
	Class string      `json:"class" msgpack:"class"`
	Nodes []NodeClass `json:"nodes" msgpack:"nodes"` // all nodes that report their build
}

// NodeClass is what one node's program has of a class.
type NodeClass struct {
	Node string `json:"node" msgpack:"node"`
	// Missing means that the program lacks the class.
	Missing bool `json:"missing,omitempty" msgpack:"missing,omitempty"`
	State   int  `json:"state_version" msgpack:"state_version"` // 0: none
	// Lacks lists the methods that this program lacks and another node's has.
	Lacks []string `json:"lacks,omitempty" msgpack:"lacks,omitempty"`
}

// Differences compares programs. nodes names the node of each build; a nil build does not count.
func Differences(nodes []string, builds []*Build) (out []Difference) {
	all := make(map[string][]string) // methods by class
	for _, b := range builds {
		if b == nil {
			continue
		}
		for _, c := range b.Classes {
			all[c.Name] = append(all[c.Name], missing(all[c.Name], c.Methods)...)
		}
	}
	for name, methods := range all {
		slices.Sort(methods)
		d, differs := Difference{Class: name}, false
		for i, b := range builds {
			if b == nil {
				continue
			}
			c, ok := b.class(name)
			n := NodeClass{Node: nodes[i], Missing: !ok, State: c.State}
			if ok {
				n.Lacks = missing(c.Methods, methods)
			}
			d.Nodes = append(d.Nodes, n)
			differs = differs || n.Missing || len(n.Lacks) > 0 || n.State != d.Nodes[0].State
		}
		if differs {
			out = append(out, d)
		}
	}
	slices.SortFunc(out, func(a, b Difference) int { return cmp.Compare(a.Class, b.Class) })
	return out
}

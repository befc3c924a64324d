package objects

import (
	"context"
	"slices"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/transport/web/schema"
)

// schemasPath is the prefix of schema references in the response to "classes".
const schemasPath = "#/schemas/"

// classes describes what can be called on this node, for people and for forms.
type classes struct {
	Classes []classInfo `json:"classes"`
	// Schemas holds the referenced schemas, by name.
	Schemas map[string]*huma.Schema `json:"schemas"`
	// Flows names the classes whose objects are runs, including those that are not described.
	Flows []string `json:"flows,omitempty"`
	// Workflows are those that are deployed. It is absent if the node cannot run any.
	Workflows []ops.Workflow `json:"workflows,omitzero"`
}

type classInfo struct {
	Class        string       `json:"class"`
	Version      int          `json:"version,omitempty"`
	StateVersion int          `json:"state_version,omitempty"`
	Methods      []methodInfo `json:"methods"`
	Stock        bool         `json:"stock,omitempty"` // every program has it
	// Script: a Worker has it. Its methods are not known, and take any argument.
	Script bool `json:"script,omitempty"`
}

// methodInfo has the JSON Schemas of a method's argument and result, each nil if there is none.
type methodInfo struct {
	Method   string       `json:"method"`
	Argument *huma.Schema `json:"argument,omitempty"`
	Result   *huma.Schema `json:"result,omitempty"`
}

func (s *Service) answerClasses(ctx context.Context, _ []byte) ([]byte, error) {
	s.awaitDeployments(ctx)

	out := s.describe()
	out.Classes = slices.Clip(out.Classes)
	for _, name := range s.scriptClasses() {
		if !slices.ContainsFunc(out.Classes, func(c classInfo) bool { return c.Class == name }) {
			out.Classes = append(out.Classes,
				classInfo{Class: name, Methods: []methodInfo{}, Script: true})
		}
	}
	out.Flows, out.Workflows = slices.Clip(out.Flows), s.ListWorkflows()
	for _, w := range out.Workflows {
		out.Flows = append(out.Flows, w.Class)
	}

	if scope := s.cfg.Guard.FindScope(ctx); scope != nil {
		own, err := s.cfg.Guard.ReadableClasses(ctx, scope, false)
		if err != nil {
			return nil, err
		}
		out.narrow(own)
	}
	return encodeJSON(&out)
}

// awaitDeployments waits until a node that has just started knows the deployed Workers. Otherwise
// it would tell commands that their classes and workflows do not exist. The wait is short, because
// the Go classes must be listed in an outage too.
func (s *Service) awaitDeployments(ctx context.Context) {
	if s.cfg.Guard == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	_, _ = s.cfg.Guard.ReadTable(ctx, false)
}

// narrow keeps only some classes of Workers. It does not change the slices, which are shared.
func (c *classes) narrow(own []string) {
	isForeign := func(class string) bool { return !slices.Contains(own, class) }
	c.Classes = slices.DeleteFunc(slices.Clone(c.Classes),
		func(i classInfo) bool { return isForeign(i.Class) })
	c.Workflows = slices.DeleteFunc(slices.Clone(c.Workflows),
		func(w ops.Workflow) bool { return isForeign(w.Class) })
	c.Flows = slices.DeleteFunc(slices.Clone(c.Flows), isForeign)
	c.Schemas = map[string]*huma.Schema{} // only Go classes have any
}

// describeClasses describes those in Go, which never change.
func (s *Service) describeClasses() classes {
	schemas := schema.New(s.cfg.Described, schemasPath)
	out := classes{Classes: []classInfo{}}
	for _, class := range s.cfg.Described {
		c := hosting.ClassOf(class)
		info := classInfo{c.Name(), c.Version(), c.Options().StateVersion, []methodInfo{},
			slices.Contains(s.cfg.Stock, c.Name()), false}
		for _, name := range c.Methods() {
			m, _ := c.Method(name)
			argument, result := schemas.OfMethod(class, m)
			info.Methods = append(info.Methods, methodInfo{name, argument, result})
		}
		out.Classes = append(out.Classes, info)
	}
	for _, c := range s.cfg.Classes {
		if isFlow(c) {
			out.Flows = append(out.Flows, c.Name())
		}
	}
	out.Schemas = schemas.Registry.Map()
	return out
}

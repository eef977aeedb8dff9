package api

import (
	"flag"
	"fmt"
	"go/types"
	"os"
	"slices"
	"strings"
	"testing"
)

const (
	module  = "github.com/fathom-train/fathom/"
	scoring = "worker/scoring"
	list    = "testdata/released.txt"
)

var release = flag.String("release", "", "add the API of the source tree in this directory to "+list)

// Each line of the list is something that a release has exported from worker/scoring, the only Go API. Lines are added, but never changed.
func TestTheReleasedAPIIsStillThere(t *testing.T) {
	if testing.Short() {
		t.Skip("reads the source of all libraries")
	}
	t.Parallel()
	text, err := os.ReadFile(list)
	if err != nil {
		t.Fatal(err)
	}
	released := slices.Collect(strings.Lines(string(text)))
	if *release != "" {
		all := slices.Sorted(slices.Values(append(released, read(t, *release).lines...)))
		if err := os.WriteFile(list, []byte(strings.Join(slices.Compact(all), "")), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	now := read(t, "../../..")
	for _, line := range released {
		if !slices.Contains(now.lines, line) {
			t.Errorf("released, but now missing or changed: %s", line)
		}
	}
}

// api is what a source tree exports. A line has a name and, after a space, what programs may rely on.
type api struct {
	lines []string
}

// read returns what the source tree in a folder exports.
func read(t *testing.T, root string) *api {
	a := &api{}
	for _, p := range typeCheck(t, target{root: root, pattern: "./" + scoring, tags: "s3only,nooperator", env: []string{"GOOS=linux", "GOARCH=amd64"}}) {
		if path(p) == scoring {
			a.addPackage(p)
		}
	}
	return a
}

func (a *api) add(name string, facts ...any) {
	a.lines = append(a.lines, name+" "+fmt.Sprintln(facts...))
}

func (a *api) addPackage(p *types.Package) {
	a.add(path(p), "package", p.Name())
	for _, own := range p.Scope().Names() {
		o, name := p.Scope().Lookup(own), path(p)+"."+own
		if !o.Exported() {
			continue
		}
		switch o := o.(type) {
		case *types.Const:
			a.add(name, "const", spell(o.Type()), "=", o.Val())
		case *types.Var:
			a.add(name, "var", spell(o.Type()))
		case *types.Func:
			a.add(name, spell(o.Type()))
		case *types.TypeName:
			a.addType(name, o.Type())
		}
	}
}

func (a *api) addType(name string, t types.Type) {
	switch u := t.Underlying().(type) {
	case *types.Struct:
		a.add(name, "type struct")
		a.addFields(name, "field", u)
	case *types.Interface:
		a.add(name, "type interface")
		// Another method would break the programs that implement it.
		if !slices.ContainsFunc(slices.Collect(u.Methods()), func(m *types.Func) bool { return !m.Exported() }) {
			a.add(name, "methods:", u.NumMethods())
		}
	default:
		a.add(name, "type", spell(u))
	}
	for kind, receiver := range map[string]types.Type{"method": t, "pointer method": types.NewPointer(t)} {
		for m := range types.NewMethodSet(receiver).Methods() {
			if m.Obj().Exported() {
				a.add(name+"."+m.Obj().Name(), kind, spell(m.Type()))
			}
		}
	}
}

func (a *api) addFields(name, kind string, s *types.Struct) {
	for f := range s.Fields() {
		if f.Exported() {
			a.add(name+"."+f.Name(), kind, spell(f.Type()))
		}
		if inner, ok := f.Type().Underlying().(*types.Struct); ok && f.Embedded() {
			a.addFields(name, "promoted field", inner)
		}
	}
}

func path(p *types.Package) string { return strings.TrimPrefix(p.Path(), module) }

// spell writes a type without the names of parameters, which may change.
func spell(t types.Type) string {
	f, ok := t.(*types.Signature)
	if !ok {
		return types.TypeString(t, path)
	}
	text := "func"
	for p := range f.TypeParams().TypeParams() {
		text += "[" + spell(p.Constraint()) + "]"
	}
	for _, tuple := range []*types.Tuple{f.Params(), f.Results()} {
		var all []string
		for v := range tuple.Variables() {
			all = append(all, spell(v.Type()))
		}
		text += "(" + strings.Join(all, ", ") + ")"
	}
	if f.Variadic() {
		return "variadic " + text
	}
	return text
}

package api

import (
	"flag"
	"fmt"
	"go/types"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const (
	module = "github.com/fathom-train/fathom/"
	list   = "testdata/released.txt"
)

var release = flag.String("release", "", "add the API of the source tree in this directory to "+list)

// Each line of the list is something that a release has exported. Lines are added, but never changed.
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
	now, has := read(t, "../../.."), map[string]bool{}
	for _, line := range now.lines {
		has[now.withoutAliases(line)] = true
	}
	for _, line := range released {
		if !has[now.withoutAliases(line)] {
			t.Errorf("released, but now missing or changed: %s", line)
		}
	}
}

// api is what a source tree exports. A line has a name and, after a space, what programs may rely on.
type api struct {
	lines   []string
	aliases map[string]string
}

// read returns what the source tree in a folder exports.
func read(t *testing.T, root string) *api {
	a := &api{aliases: map[string]string{}}
	for _, p := range typeCheck(t, target{root: root, pattern: "./...", tags: "s3only,nooperator", env: []string{"GOOS=linux", "GOARCH=amd64"}}) {
		if p.Name() != "main" {
			a.addPackage(p)
		}
	}
	return a
}

func (a *api) add(name string, facts ...any) {
	if !strings.Contains(name, "/internal/") {
		a.lines = append(a.lines, name+" "+fmt.Sprintln(facts...))
	}
}

func (a *api) addPackage(p *types.Package) {
	a.add(path(p), "package", p.Name())
	for _, own := range p.Scope().Names() {
		o, name := p.Scope().Lookup(own), path(p)+"."+own
		if t, ok := o.(*types.TypeName); ok && t.IsAlias() {
			a.aliases[name] = spell(types.Unalias(t.Type()))
		}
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

var qualified = regexp.MustCompile(`\w[\w./-]*\.\w+`)

// withoutAliases makes two lines equal if a type has only moved, and left an alias behind.
func (a *api) withoutAliases(line string) string {
	name, facts, _ := strings.Cut(line, " ")
	return name + " " + qualified.ReplaceAllStringFunc(facts, func(t string) string {
		if target, ok := a.aliases[t]; ok {
			return target
		}
		return t
	})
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

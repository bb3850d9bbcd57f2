// Command go_api prints the public API of the Go module in the working directory, one fact per line.
package main

import (
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"log"
	"os"
	"os/exec"
	"regexp"
	"strings"
)

func main() {
	list := exec.Command("go", "list", "-export", "-deps", "-f", "{{.ImportPath}}\t{{.Export}}\t{{.DepOnly}}", "./...")
	list.Stderr = os.Stderr
	output, err := list.Output()
	if err != nil {
		log.Fatal(err)
	}
	exportFiles := map[string]string{}
	imports := importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) {
		return os.Open(exportFiles[path])
	})
	for _, line := range strings.Split(strings.TrimSpace(string(output)), "\n") {
		fields := strings.Split(line, "\t")
		path, isDependency := fields[0], fields[2] == "true"
		exportFiles[path] = fields[1]
		if isDependency || strings.Contains(path, "/internal/") {
			continue
		}
		pkg, err := imports.Import(path)
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println("package", path)
		for _, name := range pkg.Scope().Names() {
			if token.IsExported(name) {
				printObject(pkg.Name()+"."+name, pkg.Scope().Lookup(name))
			}
		}
	}
}

func printObject(path string, object types.Object) {
	switch object := object.(type) {
	case *types.Const:
		fmt.Printf("%s: const %s = %s\n", path, format(object.Type()), object.Val())
	case *types.TypeName:
		printType(path, object.Type())
	default:
		fmt.Printf("%s: %s\n", path, format(object.Type()))
	}
}

func printType(path string, named types.Type) {
	switch underlying := named.Underlying().(type) {
	case *types.Struct:
		fmt.Printf("%s: struct\n", path)
		for i := 0; i < underlying.NumFields(); i++ {
			if field := underlying.Field(i); field.Exported() {
				fmt.Printf("%s.%s: %s\n", path, field.Name(), format(field.Type()))
			}
		}
	default:
		// An interface is one fact, because an added method breaks its implementations.
		fmt.Printf("%s: type %s\n", path, format(underlying))
	}
	for prefix, receiver := range map[string]types.Type{"": named, "*": types.NewPointer(named)} {
		methods := types.NewMethodSet(receiver)
		for i := 0; i < methods.Len(); i++ {
			if method := methods.At(i).Obj(); method.Exported() {
				fmt.Printf("(%s%s).%s: %s\n", prefix, path, method.Name(), format(method.Type()))
			}
		}
	}
}

var unexportedType = regexp.MustCompile(`\w+\.[a-z]\w*`)

// format omits the names of parameters and unexported types, which callers cannot depend on.
func format(t types.Type) string {
	if s, ok := t.(*types.Signature); ok {
		t = types.NewSignatureType(nil, nil, nil, unnamed(s.Params()), unnamed(s.Results()), s.Variadic())
	}
	return unexportedType.ReplaceAllString(types.TypeString(t, (*types.Package).Name), "unexported")
}

func unnamed(tuple *types.Tuple) *types.Tuple {
	variables := make([]*types.Var, tuple.Len())
	for i := range variables {
		variables[i] = types.NewParam(token.NoPos, nil, "", tuple.At(i).Type())
	}
	return types.NewTuple(variables...)
}

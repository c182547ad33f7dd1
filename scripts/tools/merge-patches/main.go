// Merges patches into a machine configuration and validates the result with Talos' own code, as talosctl apply-config and
// a node do. Usage: merge-patches <configuration> [<patch>...]. Prints the result, or Talos' errors with exit code 1.
package main

import (
	"fmt"
	"os"

	"github.com/siderolabs/talos/pkg/machinery/config/configpatcher"
)

type metal struct{}

func (metal) String() string        { return "metal" }
func (metal) RequiresInstall() bool { return true }
func (metal) InContainer() bool     { return false }

func main() {
	file, err := os.ReadFile(os.Args[1])
	check(err)
	patches, err := configpatcher.LoadPatches(os.Args[2:])
	check(err)
	merged, err := configpatcher.Apply(configpatcher.WithBytes(file), patches)
	check(err)
	configuration, err := merged.Config()
	check(err)
	_, err = configuration.ValidateAsClient(metal{})
	check(err)
	text, err := merged.Bytes()
	check(err)
	fmt.Print(string(text))
}

func check(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

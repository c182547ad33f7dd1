// Replaces the Talos installer on nodes whose boot slots are directories: it records the version to boot next.
package main

import (
	"log"
	"os"
)

var version string

func main() {
	// Before 1.13, Talos validates the image by running its installer with --help.
	if len(os.Args) > 1 && os.Args[1] == "--help" {
		return
	}
	if err := os.WriteFile("/dev/slots/next", []byte(version+"\n"), 0o600); err != nil {
		log.Fatal(err)
	}
	log.Printf("installation of %s complete", version)
}

// Replaces the Talos installer on nodes whose boot slots are directories: it records the version to boot next.
package main

import (
	"log"
	"os"
)

var version string

func main() {
	if err := os.WriteFile("/dev/slots/next", []byte(version+"\n"), 0o600); err != nil {
		log.Fatal(err)
	}
	log.Printf("installation of %s complete", version)
}

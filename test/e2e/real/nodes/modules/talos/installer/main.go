// What the image of Talos' installer runs, on nodes whose slots are folders: it names the version that the node boots next.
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

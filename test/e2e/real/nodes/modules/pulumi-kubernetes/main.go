// Pulumi's Kubernetes plugin. The module's own main package embeds two generated documents that it does not publish.
// Creating, updating and deleting resources needs neither.
package main

import "github.com/pulumi/pulumi-kubernetes/provider/v4/pkg/provider"

func main() {
	provider.Serve("kubernetes", "4.24.0", []byte("{}"), []byte("{}"))
}

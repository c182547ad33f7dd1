// Prints Talos' own compatibility tables as JSON. For each Talos minor, it lists the host minors that can be upgraded to it and the
// Kubernetes minors that it supports, all of major version 1. tables.json contains the last output. After changing go.mod,
// run `go run . > tables.json` and `npx prettier --write tables.json` in this directory.
package main

import (
	"encoding/json"
	"fmt"
	"os"

	"github.com/siderolabs/talos/pkg/machinery/api/machine"
	"github.com/siderolabs/talos/pkg/machinery/compatibility"
)

const (
	oldestTalos, newestTalos           = 7, 20
	oldestKubernetes, newestKubernetes = 20, 45
)

type row struct {
	Talos      string `json:"talos"`
	Hosts      []int  `json:"hosts"`
	Kubernetes []int  `json:"kubernetes"`
}

func main() {
	rows := []row{}
	for minor := oldestTalos; minor <= newestTalos; minor++ {
		if next := rowFor(minor); len(next.Hosts) > 0 {
			rows = append(rows, next)
		}
	}
	encoder := json.NewEncoder(os.Stdout)
	encoder.SetIndent("", "  ")
	if err := encoder.Encode(rows); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func rowFor(minor int) row {
	target := talos(minor)
	result := row{Talos: fmt.Sprintf("1.%d", minor), Hosts: []int{}, Kubernetes: []int{}}
	for host := 0; host <= newestTalos+2; host++ {
		if target.UpgradeableFrom(talos(host)) == nil {
			result.Hosts = append(result.Hosts, host)
		}
	}
	for kubernetes := oldestKubernetes; kubernetes <= newestKubernetes; kubernetes++ {
		if kubernetesVersion(kubernetes).SupportedWith(target) == nil {
			result.Kubernetes = append(result.Kubernetes, kubernetes)
		}
	}
	return result
}

func talos(minor int) *compatibility.TalosVersion {
	version, err := compatibility.ParseTalosVersion(&machine.VersionInfo{Tag: fmt.Sprintf("v1.%d.0", minor)})
	if err != nil {
		panic(err)
	}
	return version
}

func kubernetesVersion(minor int) *compatibility.KubernetesVersion {
	version, err := compatibility.ParseKubernetesVersion(fmt.Sprintf("v1.%d.0", minor))
	if err != nil {
		panic(err)
	}
	return version
}

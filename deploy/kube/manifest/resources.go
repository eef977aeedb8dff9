package manifest

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"k8s.io/apimachinery/pkg/api/resource"
)

// Requests lower what the scheduler reserves for the pods of a small job. Memory is
// in bytes, and 0 stands for the pod's limit.
type Requests struct {
	ServerMemory, WorkerMemory int64
	// ControlMemory and ControlCPU are those of etcd members and coordinators. CPU is
	// in thousandths; default 500.
	ControlMemory int64
	ControlCPU    int
}

// Scratch is the size of a pod's temporary directory; the zero value leaves it open.
type Scratch struct {
	// Bytes are requested of the node. If they are Enforced, a pod that writes more is evicted.
	Bytes    int64
	Enforced bool
}

// sizeScratch is called after resources.
func (p *pod) sizeScratch(s Scratch) {
	if s.Bytes == 0 {
		return
	}
	size := resource.NewQuantity(s.Bytes, resource.BinarySI).String()
	p.limits["requests"].(Object)["ephemeral-storage"] = size
	if s.Enforced {
		p.scratch["sizeLimit"] = size
		// The cache of data would take half of the node's disk.
		p.env = append(p.env, Object{"name": "FATHOM_DATA_CACHE", "value": fmt.Sprintf("/tmp/data,%d", s.Bytes/4)})
	}
}

// controlMemory is the limit of an etcd member or a coordinator.
const controlMemory = 512 << 20

// resources sets the requests and the memory limit; a request of 0 is the limit.
// CPU has no limit, because a throttled process looks dead to the others.
func (p *pod) resources(milliCPU int, request, limit int64) {
	bytes := func(n int64) string { return quantity(n, "", "k", "M", "G", "T") }
	p.limits = Object{
		"requests": Object{"cpu": quantity(int64(milliCPU), "m", "", "k"), "memory": bytes(min(cmp.Or(request, limit), limit))},
		"limits":   Object{"memory": bytes(limit)},
	}
}

// quantity is a number as Kubernetes writes it, with the largest of the suffixes,
// each of which stands for a thousand of the one before.
func quantity(n int64, suffixes ...string) string {
	i := 0
	for ; n != 0 && n%1000 == 0 && i < len(suffixes)-1; i++ {
		n /= 1000
	}
	return strconv.FormatInt(n, 10) + suffixes[i]
}

// fitToResources tells the process in an object's pods how much memory and how many
// threads it may use. It runs after the patches, which may have changed the resources.
func fitToResources(o Object) error {
	containers, _ := field(o, "spec", "template", "spec", "containers").([]any)
	i := slices.IndexFunc(containers, func(c any) bool { return entryKey(c) == "fathom" })
	if i < 0 {
		return nil
	}
	container := containers[i].(Object)
	var memory, cpu, cpuLimit resource.Quantity
	for _, q := range []struct {
		into       *resource.Quantity
		part, name string
	}{{&memory, "limits", "memory"}, {&cpu, "requests", "cpu"}, {&cpuLimit, "limits", "cpu"}} {
		if given := field(container, "resources", q.part, q.name); given != nil {
			var err error
			if *q.into, err = resource.ParseQuantity(fmt.Sprint(given)); err != nil {
				return fmt.Errorf("resources.%s.%s is %v: %w", q.part, q.name, given, err)
			}
		}
	}
	env, _ := container["env"].([]any)
	if !memory.IsZero() && !slices.ContainsFunc(env, func(e any) bool { return entryKey(e) == "GOMEMLIMIT" }) {
		container["env"] = append(env, Object{"name": "GOMEMLIMIT", "value": strconv.FormatInt(memory.Value()/10*9, 10)})
	}
	if cpu.IsZero() {
		cpu = cpuLimit // as Kubernetes does
	}
	args, _ := container["args"].([]any)
	if len(args) > 0 && args[0] == "worker" && !slices.Contains(args, "--threads") {
		container["args"] = append(args, "--threads", strconv.FormatInt(max(1, cpu.MilliValue()/1000), 10))
	}
	return nil
}

// field is the value at a path of keys; nil if there is none.
func field(value any, path ...string) any {
	for _, key := range path {
		fields, _ := value.(Object)
		value = fields[key]
	}
	return value
}

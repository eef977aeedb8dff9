package cli

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// ungroupedFlagsMax is the most flags that a help text shows as one list.
const ungroupedFlagsMax = 24

// flagGroups are the headings of longer lists, and the flags below them, in the order of the help.
var flagGroups = []struct{ title, names string }{
	{"Common", "budget workdir label set image namespace publish model listen grpc wait verbose output"},
	{"Data", "positive-label type clock label-delay group weight valid test column format delimiter no-header quotes encoding decimal missing date-order"},
	{"Update", "from follow once new-only keep-shape keep-models fail-on-gate publish-label force-publish serve"},
	{"Recommender", "catalog events events-flush events-max events-rate events-redis"},
	{"Cluster", "workers ps replicas shards training-budget layout coordinators etcd pool standing on queue scheduler"},
	{"Resource", `rows waiting train-rows worker-cpu worker-memory worker-scratch server-cpu server-memory server-scratch server-storage
		coordinator-memory coordinator-scratch etcd-storage storage-class data-claim table-cache realtime`},
	{"Recovery", "resume from-checkpoint restore replace-lost-nodes"},
	{"Security", "credentials env-secret secret secrets ca-secret etcd-secret issuer allow-data allow-checkpoints allow-stores audit-file plain insecure"},
	{"Monitoring", `page page-host page-annotation tensorboard metrics advertise-metrics pod-monitor
		log-requests log-sample log-keep log-level profile`},
}

func init() { cobra.AddTemplateFunc("flagsHelp", flagsHelp) }

// groupFlags makes the help of all commands below root use flagsHelp.
func groupFlags(root *cobra.Command) {
	root.SetUsageTemplate(strings.Replace(root.UsageTemplate(), "Flags:\n{{.LocalFlags.FlagUsages", "{{flagsHelp .LocalFlags", 1))
}

// flagsHelp describes the flags of a command, with their headings.
func flagsHelp(flags *pflag.FlagSet) string {
	var left []string
	flags.VisitAll(func(f *pflag.Flag) { left = append(left, f.Name) })
	if len(left) <= ungroupedFlagsMax {
		return "Flags:\n" + flags.FlagUsages()
	}
	var help strings.Builder
	for _, group := range flagGroups {
		names := strings.Fields(group.names)
		help.WriteString(groupHelp(flags, group.title, names))
		left = slices.DeleteFunc(left, func(name string) bool { return slices.Contains(names, name) })
	}
	return help.String() + groupHelp(flags, "Other", left)
}

// groupHelp describes those of the named flags that a command has, and is empty if it has none.
func groupHelp(flags *pflag.FlagSet, title string, names []string) string {
	group := pflag.NewFlagSet(title, pflag.ContinueOnError)
	group.SortFlags = false
	for _, name := range names {
		if f := flags.Lookup(name); f != nil {
			group.AddFlag(f)
		}
	}
	if !group.HasAvailableFlags() {
		return ""
	}
	return title + " Flags:\n" + group.FlagUsages() + "\n"
}

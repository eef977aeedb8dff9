package placement

// Domain is what a node fails together with. An empty name is not known, and is taken to be
// shared with nobody.
type Domain struct{ Host, Zone string }

// zoneWeight makes one pair of replicas in a zone worse than any number of pairs on hosts.
const zoneWeight = 1 << 16

// crowding is how bad it is to put a replica in d beside the other replicas of its shard: it
// counts those in the same zone, and then those on the same host. Hosts lie within zones, so
// taking the least crowded node for one replica after the other gives the best spread there is,
// and so does moving single replicas for as long as that lessens their crowding.
func (d Domain) crowding(others []Domain) (sum int) {
	for _, o := range others {
		switch {
		case d.Host != "" && d.Host == o.Host:
			sum += zoneWeight + 1
		case d.Zone != "" && d.Zone == o.Zone:
			sum += zoneWeight
		}
	}
	return sum
}

// Majority returns the host and the zone that hold more than half of a shard's replicas, each
// empty if there is none. held are the domains of those replicas that are known.
func Majority(held []Domain, replicas int) (majority Domain) {
	onHost, inZone := map[string]int{}, map[string]int{}
	for _, d := range held {
		if onHost[d.Host]++; d.Host != "" && onHost[d.Host] > replicas/2 {
			majority.Host = d.Host
		}
		if inZone[d.Zone]++; d.Zone != "" && inZone[d.Zone] > replicas/2 {
			majority.Zone = d.Zone
		}
	}
	return majority
}

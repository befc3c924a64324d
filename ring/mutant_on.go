//go:build mutant

package ring

// Mutant weakens one rule. Only tests set a field, from one goroutine.
var Mutant struct {
	ArrivalOrder bool // members are placed in the order in which they joined
	PlainNames   bool // members have decimal names, to which the library appends a number
	ReusedID     bool // a new replica gets the lowest ID that is free in the ring

	SystemIgnoresZones bool // the system shard is placed as without zones
}

func mutArrivalOrder() bool { return Mutant.ArrivalOrder }
func mutPlainNames() bool   { return Mutant.PlainNames }
func mutReusedID() bool     { return Mutant.ReusedID }

func mutSystemIgnoresZones() bool { return Mutant.SystemIgnoresZones }

func (r *Ring) has(id ReplicaID) bool {
	for g := range GroupID(len(r.shards) + 1) {
		for _, rep := range r.groupRef(g).Replicas {
			if rep.ID == id {
				return true
			}
		}
	}
	return false
}

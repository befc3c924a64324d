package limit

import "testing"

func TestDeletionMustFitEveryReplica(t *testing.T) {
	const mib = 1 << 20
	owner, onlyKeys := Disk{Free: 1800 * mib, Reserve: 40 * mib}, Growth{Deletes: true, Data: -1}
	if !owner.AdmitsDeletion(onlyKeys, 150*mib) || owner.AtReserve().AdmitsDeletion(onlyKeys, 150*mib) {
		t.Error("a follower that is short of space counts as large as the owner")
	}

	// An alarm syncs before it has more than could be stored.
	full := owner.AtReserve()
	for bytes := uint64(mib); !full.IsFilledBy(bytes - mib); bytes += mib {
		if !full.AdmitsDeletion(onlyKeys, bytes) {
			t.Errorf("%d bytes are neither admitted, nor synced before", bytes)
		}
	}
}

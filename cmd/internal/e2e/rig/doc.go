// Package rig puts the processes of a test on networks and disks that fail. It works only on Linux.
// The packages nemesis and drill decide which faults happen, and judge the results.
//
//	if !cmdtest.Isolate(t) {
//		return
//	}
//	lan := rig.NewNetwork(t, "10.0.0.1/24")
//	a, b := lan.AddHost("10.0.0.2"), lan.AddHost("10.0.0.3")
//	node := cmdtest.Start(t, a.Enter(cmdtest.Command(t.Context(), "node", …)), nil)
//	a.Filter(t, rig.Rules{In: []string{b.IP}})
//
// Each fault needs some programs. Mounts also need root.
//
//	[Host.Blackhole]       packets to one address vanish                 ip
//	[Host.Filter]          packets are dropped, refused or lost          nft
//	[Host.LimitSending]    a host has little bandwidth                   tc
//	[MountTmpfs], [Fill]   a disk is small, or full
//	[Image], [CutPower]    a real file system loses its unsynced data    mkfs, mount, xfs_io
//	[Trace], [FailReads]   system calls fail or are slow                 strace
//
// To pause or kill a process, use [cmdtest.Process].
//
// Namespaces have no names, and an image is mounted only for the process that uses it. Both vanish
// with their processes, even if the test is killed. Only a tmpfs outlives a killed test.
package rig

// Package partitions has the decisions of a worker that divides partitions.
//
// It is a port of src/client/partitions/Assignment.ts and Planner.ts, which explain the constants, and must reproduce
// clients/partition-vectors. docs/internals/partitions.md specifies it. All times are in milliseconds.
package partitions

import "slices"

// nobody is the token of no worker. Fencing tokens start at 1.
const nobody = 0

// assign returns the token of each partition's worker. The workers are in ascending order, and there is at least one.
func assign(count int, workers []int64, isSuspended func(int64) bool) []int64 {
	owners := make([]int64, count)
	fill(owners, workers)
	if active := slices.DeleteFunc(slices.Clone(workers), isSuspended); len(active) > 0 {
		for partition, owner := range owners {
			if isSuspended(owner) {
				owners[partition] = nobody
			}
		}
		fill(owners, active)
	}
	return owners
}

// fill runs rounds in which every worker with capacity draws a partition, and takes it if it has no owner.
func fill(owners, workers []int64) {
	quota, extras := len(owners)/len(workers), len(owners)%len(workers)
	loads := map[int64]int{}
	for _, owner := range owners {
		loads[owner]++
	}
	for _, worker := range workers {
		if loads[worker] > quota {
			extras--
		}
	}
	isFull := func(worker int64) bool { return loads[worker] > quota || (loads[worker] == quota && extras == 0) }
	drawing := slices.Clone(workers)
	for round := uint32(0); loads[nobody] > 0; round++ {
		for _, worker := range drawing {
			partition := mix(mix(uint32(worker))+round*0x9e3779b9) % uint32(len(owners))
			if owners[partition] != nobody || isFull(worker) {
				continue
			}
			owners[partition] = worker
			loads[nobody]--
			if loads[worker]++; loads[worker] > quota {
				extras--
			}
		}
		drawing = slices.DeleteFunc(drawing, isFull)
	}
}

// mix is the finalizer of MurmurHash3.
func mix(value uint32) uint32 {
	value = (value ^ value>>16) * 0x85ebca6b
	value = (value ^ value>>13) * 0xc2b2ae35
	return value ^ value>>16
}

package partitions

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
)

const (
	MaxCount    = 16_384
	RetryMillis = 1_000

	maxRetryMillis      = 30_000
	minFailures         = 3
	healthyRunMillis    = 60_000
	suspensionMillis    = 10_000
	maxSuspensionMillis = 120_000
	healthyWorkerMillis = 600_000
)

// A Member is a holder of the membership lock.
type Member struct {
	Token int64
	Value string
}

// An Outcome is how a run of a partition's work has ended.
type Outcome string

const (
	Returned Outcome = "returned"
	Failed   Outcome = "failed"
	Stopped  Outcome = "stopped" // The work was canceled or has lost its lock.
)

// A Plan lists the locks that the worker should hold or wait for. A zero field means none.
type Plan struct {
	Membership, Suspension string // The values of its grants of the membership lock.
	Share                  []int
	WakeAt                 int64 // When the plan changes without any other call.
}

type history struct {
	failures                 int
	isRunning                bool
	startedAt, lastRunMillis int64
}

// A Planner is not safe for concurrent use.
type Planner struct {
	name      string
	count     int
	ttlMillis int64
	warn      func(message string)

	holders, suspended map[int64]bool
	workers            []int64
	disagreement       string

	hasRead, mayJoin bool
	predecessors     []int64
	joinAt           int64

	token     int64
	share     []int // Nil if it must be computed again.
	histories map[int]*history

	isSuspended bool
	suspensions int
	resumeAt    int64
}

func NewPlanner(name string, count int, ttlMillis int64, warn func(message string)) *Planner {
	return &Planner{name: name, count: count, ttlMillis: ttlMillis, warn: warn, histories: map[int]*history{}}
}

// NeedsRead reports whether an event of the membership lock requires a read.
func (p *Planner) NeedsRead(event string, token int64) bool {
	switch event {
	case "granted":
		return !p.holders[token]
	case "released", "expired":
		return p.holders[token]
	}
	return event == "gap"
}

// Observe records the holders of the membership lock.
func (p *Planner) Observe(holders []Member, now int64) {
	wereAllSuspended := p.areAllSuspended()
	counts := numbersOf(holders, "partitions")
	members := slices.Sorted(maps.Keys(counts))
	own, count := int64(p.count), int64(p.count)
	if len(members) > 0 {
		count = counts[members[0]]
	}
	p.holders, p.suspended, p.workers, p.share = map[int64]bool{}, map[int64]bool{}, nil, nil
	for _, holder := range holders {
		p.holders[holder.Token] = true
	}
	for _, worker := range numbersOf(holders, "suspended") {
		p.suspended[worker] = true
	}
	all := []int64{own}
	for _, token := range members {
		if all = append(all, counts[token]); count == own && counts[token] == count {
			p.workers = append(p.workers, token)
		}
	}
	p.reportDisagreement(count, all)
	if !p.hasRead {
		p.hasRead, p.predecessors, p.joinAt = true, members, now+p.ttlMillis
	}
	if !slices.ContainsFunc(p.predecessors, func(token int64) bool { _, ok := counts[token]; return ok }) {
		p.mayJoin = true
	}
	if p.isSuspended && wereAllSuspended && !p.areAllSuspended() && p.isRunning() {
		p.resumeAt = now
	}
}

// SetToken records the token of the membership grant, or 0 when that grant has ended.
func (p *Planner) SetToken(token int64) { p.token, p.share = token, nil }

func (p *Planner) Started(partition int, now int64) {
	if p.histories[partition] == nil {
		p.histories[partition] = &history{}
	}
	p.histories[partition].isRunning, p.histories[partition].startedAt = true, now
}

// Ended records the end of a run, and returns the delay before the next one.
func (p *Planner) Ended(partition int, outcome Outcome, now int64) int64 {
	h := p.histories[partition]
	if h == nil || !h.isRunning {
		return RetryMillis
	}
	runMillis := now - h.startedAt
	h.isRunning = false
	if outcome == Returned || runMillis >= healthyRunMillis {
		h.failures, runMillis = 0, 0
	}
	if outcome != Failed {
		return RetryMillis
	}
	h.failures, h.lastRunMillis = h.failures+1, runMillis
	if !p.isSuspended && p.isFailing(now) {
		p.suspend(now)
	}
	return backoff(RetryMillis, h.failures, maxRetryMillis)
}

// Plan must be called after the other methods, and at the WakeAt of its result.
func (p *Planner) Plan(now int64) Plan {
	if p.hasRead && now >= p.joinAt {
		p.mayJoin = true
	}
	if p.isSuspended && now >= p.resumeAt {
		p.isSuspended, p.share = false, nil
	}
	if p.share == nil {
		p.share = p.computeShare()
	}
	maps.DeleteFunc(p.histories, func(partition int, _ *history) bool {
		_, isOwn := slices.BinarySearch(p.share, partition)
		return !isOwn
	})
	plan := Plan{Share: p.share}
	if p.isSuspended {
		if plan.WakeAt = p.resumeAt; p.token != nobody {
			plan.Suspension = fmt.Sprint("suspended=", p.token)
		}
	}
	if p.mayJoin {
		plan.Membership = fmt.Sprint("partitions=", p.count)
	} else if p.hasRead {
		plan.WakeAt = p.joinAt
	}
	return plan
}

func (p *Planner) computeShare() []int {
	share := []int{}
	if slices.Contains(p.workers, p.token) {
		isSuspended := func(worker int64) bool { return p.suspended[worker] && (worker != p.token || p.isSuspended) }
		for partition, owner := range assign(p.count, p.workers, isSuspended) {
			if owner == p.token {
				share = append(share, partition)
			}
		}
	}
	return share
}

func (p *Planner) areAllSuspended() bool {
	return len(p.workers) > 0 && !slices.ContainsFunc(p.workers, func(worker int64) bool { return !p.suspended[worker] })
}

func (p *Planner) isRunning() bool {
	for _, h := range p.histories {
		if h.isRunning {
			return true
		}
	}
	return false
}

func (p *Planner) isFailing(now int64) bool {
	persistent := 0
	for _, h := range p.histories {
		if h.failures == 0 || (h.isRunning && now-h.startedAt > 2*h.lastRunMillis+RetryMillis) {
			return false
		}
		if h.failures >= minFailures {
			persistent++
		}
	}
	return 2*persistent >= len(p.histories)
}

func (p *Planner) suspend(now int64) {
	if p.suspensions++; now-p.resumeAt >= healthyWorkerMillis {
		p.suspensions = 1
	}
	millis := backoff(suspensionMillis, p.suspensions, maxSuspensionMillis)
	p.isSuspended, p.resumeAt, p.share = true, now+millis, nil
	p.warn(fmt.Sprintf("the work fails for all of this worker's partitions of %q; "+
		"it gives them up for %d s, unless all other workers fail too", p.name, millis/1_000))
}

// reportDisagreement gets the count of the oldest member, and those of this worker and all members.
func (p *Planner) reportDisagreement(count int64, all []int64) {
	message := ""
	if other := slices.IndexFunc(all, func(one int64) bool { return one != count }); other >= 0 {
		which := "another"
		if other == 0 {
			which = "this"
		}
		message = fmt.Sprintf("the oldest worker of %q has %d partitions, but %s worker has %d, "+
			"and gets none until the older ones stop", p.name, count, which, all[other])
		if message != p.disagreement {
			p.warn(message)
		}
	}
	p.disagreement = message
}

var valuePattern = regexp.MustCompile(`^([a-z]+)=([0-9]{1,16})(?: |$)`)

// numbersOf maps the token of each holder whose value is KEY=NUMBER to that number.
func numbersOf(holders []Member, key string) map[int64]int64 {
	numbers := map[int64]int64{}
	for _, holder := range holders {
		if match := valuePattern.FindStringSubmatch(holder.Value); match != nil && match[1] == key {
			numbers[holder.Token], _ = strconv.ParseInt(match[2], 10, 64)
		}
	}
	return numbers
}

func backoff(first int64, attempt int, limit int64) int64 {
	return min(first<<min(attempt-1, 10), limit)
}

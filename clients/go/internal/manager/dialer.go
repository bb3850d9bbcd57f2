package manager

import "slices"

// A dialer selects the address and the kind of each dial, and spaces the dials while handshakes are unfinished. Every
// dial of a client starts here.
type dialer struct {
	Options
	emit       func(Action)
	addresses  []*address
	pending    []*connection // The unfinished dials, oldest first.
	followUp   *address      // Where the current step has produced evidence about HTTP. Its next dial needs no delay.
	jitter     int64
	lastDialAt int64
	lastID     int
	uses       int
	hasWarned  bool
}

// random returns a number from 0 to 999, from the MINSTD generator.
func (d *dialer) random() int64 {
	d.Seed = d.Seed * 48_271 % 2_147_483_647
	return d.Seed % 1_000
}

func (d *dialer) setAddresses(names []string) {
	addresses := make([]*address, len(names))
	for i, name := range names {
		if known := filter(d.addresses, func(a *address) bool { return a.name == name }); known != nil {
			addresses[i] = known[0]
		} else {
			addresses[i] = &address{name: name, rank: d.random(), httpUntil: -Never, failingSince: Never}
		}
	}
	d.addresses = addresses
}

// demote puts an address last in the order of selection.
func (d *dialer) demote(a *address) {
	d.uses++
	a.usedAt = d.uses
}

// restoreOrder is called when the client leaves an address that works. Otherwise, it would use its ordered addresses in
// turn.
func (d *dialer) restoreOrder() {
	if d.IsOrdered {
		for _, a := range d.addresses {
			a.usedAt = 0
		}
	}
}

// majority returns the number of addresses of which one responds while a quorum works. Fewer unfinished dials are no
// evidence of overload.
func (d *dialer) majority() int64 { return max(2, int64(len(d.addresses))/2+1) }

// nextDialAt returns when the unfinished dials allow another. The first quickDials follow each other quickly.
func (d *dialer) nextDialAt(quickDials, millisMin, millisMax int64) int64 {
	regular := filter(d.pending, func(dial *connection) bool { return !dial.isExtra })
	count := int64(len(regular))
	if count == 0 {
		return 0
	}
	usualMillis := choose(count < quickDials, secondDialMillis, choose(count == quickDials, thirdDialMillis, laterDialMillis))
	millis := clamp(usualMillis, millisMin, millisMax)
	return choose(count < dialsMax, regular[count-1].dialedAt+millis+millis*d.jitter/2_000, Never)
}

// mayDialEarly reports whether a stream may precede the next regular dial. Handshakes that have hung for long indicate
// overload.
func (d *dialer) mayDialEarly(now int64) bool {
	streams := filter(d.pending, func(dial *connection) bool { return dial.kind == Stream })
	count := int64(len(streams))
	return count > 0 && count <= d.majority() &&
		now-streams[0].dialedAt < thirdDialMillis && now-streams[count-1].dialedAt >= secondDialMillis
}

// selectAddress returns the least recently used candidate, and prefers those without one of the avoided connections.
func (d *dialer) selectAddress(now int64, candidates []*address, avoided []*connection) (best *address) {
	isOrdered := d.IsOrdered || !d.CanStream || slices.ContainsFunc(d.addresses, func(a *address) bool { return now < a.httpUntil })
	if unused := filter(candidates, func(a *address) bool { return !a.isUsedBy(avoided) }); unused != nil {
		candidates = unused
	}
	for _, a := range candidates {
		if best == nil || a.usedAt < best.usedAt || (a.usedAt == best.usedAt && !isOrdered && a.rank < best.rank) {
			best = a
		}
	}
	return best
}

// kindAt returns the kind of dial with which a client that has no working connection continues at this address.
func (d *dialer) kindAt(now int64, a *address) Kind {
	isFirstHanging := !a.hasStreamed && a.isUsedBy(d.pending)
	switch isSuspect := a.keepsFailing() || isFirstHanging || len(d.pending) >= 2; {
	case !d.CanStream || now < a.httpUntil:
		return HTTP
	case isSuspect && d.CanFallBack && a.probeID == 0 && !a.wasProbedLast:
		return Probe
	}
	return Stream
}

func (d *dialer) dial(now int64, a *address, kind Kind) *connection {
	d.lastID++
	dial := &connection{
		id: d.lastID, address: a, kind: kind, state: UnknownNode, isDrained: true,
		dialedAt: now, openedAt: Never, respondedAt: -Never, measuredAt: -Never, pingedAt: -Never, failedAt: -Never,
	}
	d.pending = append(d.pending, dial)
	d.lastDialAt = now
	d.jitter = d.random()
	d.demote(a)
	a.wasProbedLast = kind == Probe
	d.emit(Action{Type: Dial, ID: d.lastID, Address: a.name, Kind: kind})
	return dial
}

func (d *dialer) opened(now int64, dial *connection) {
	d.remove(dial)
	dial.openedAt = now
	if a := dial.address; dial.kind == Stream {
		a.hasStreamed = true
	} else if dial.kind == Probe && a.probeID == 0 {
		a.probeID, a.probeMillis, d.followUp = d.lastID, now-dial.dialedAt, a
	}
}

// closed records a failed dial, or the end of an open connection.
func (d *dialer) closed(now int64, c *connection, failure Failure, confirmMillis int64) {
	d.remove(c)
	d.demote(c.address)
	if c.kind != Stream || c.isStable || !d.CanFallBack || !c.address.recordFailure(now, c.id, failure, confirmMillis) {
		return
	}
	d.fallBack(now, c.address, failure != Unauthenticated)
	// Plain HTTP starts at the first address.
	if failure == Refused && len(d.addresses) > 0 && d.addresses[0].usedAt == 0 {
		c.address.usedAt, d.followUp = 0, d.addresses[0]
	}
}

// expire ends the dials that have timed out, and selects HTTP where a handshake takes much longer than a probe.
func (d *dialer) expire(now int64) {
	for _, dial := range d.pending {
		if now-dial.dialedAt >= dialMillisMax {
			d.cancel(dial)
		} else if dial.kind == Stream && !dial.isHung && dial.address.servedHTTPBefore(dial.id) {
			if dial.isHung = now-dial.dialedAt >= stableMillis+4*dial.address.probeMillis; dial.isHung {
				d.fallBack(now, dial.address, true)
			}
		}
	}
}

func (d *dialer) cancel(dial *connection) {
	d.remove(dial)
	d.emit(Action{Type: Close, ID: dial.id})
}

func (d *dialer) remove(dial *connection) {
	d.pending = filter(d.pending, func(other *connection) bool { return other != dial })
}

func (d *dialer) fallBack(now int64, a *address, shouldWarn bool) {
	a.useHTTP(now)
	d.followUp = a
	if shouldWarn && !d.hasWarned {
		d.hasWarned = true
		d.emit(Action{Type: Fallback, Address: a.name})
	}
}

package holdfast

import (
	"context"
	"sync"
)

// A blockState is the state of the block to which a [Lock] belongs. A block is a call of Do, DoAll, Once or Lead.
type blockState int8

const (
	noBlock        blockState = iota // The lock comes from Acquire.
	blockRunning                     // The work has not returned.
	blockReleasing                   // The work has not returned, but has called Release.
	blockEnded
)

func (s blockState) isRunning() bool { return s == blockRunning || s == blockReleasing }

// A blockGroup is the blocks that share one grant: the one that acquired it, and those that have reentered it. Each has
// its own Lock, so that a release cannot end the grant under the work of another block.
//
// Its mutex also guards Lock.block. It follows the driver's mutex, and precedes those of renewer and session.
type blockGroup struct {
	mu               sync.Mutex
	count            [blockEnded + 1]int // By state.
	skipsMinimumHold bool
}

func (l *Lock) blockState() blockState {
	l.session.blocks.mu.Lock()
	defer l.session.blocks.mu.Unlock()
	return l.block
}

// isInUse reports whether the owner of this Lock still holds it. Another block may keep the grant for longer.
func (l *Lock) isInUse() bool { return l.Err() == nil && l.blockState() != blockEnded }

func (l *Lock) setBlockState(state blockState) {
	l.session.blocks.mu.Lock()
	defer l.session.blocks.mu.Unlock()
	l.setBlockStateLocked(state)
}

func (l *Lock) setBlockStateLocked(state blockState) {
	l.session.blocks.count[l.block]--
	l.session.blocks.count[state]++
	l.block = state
}

// requestRelease ends the grant, unless a block still needs it. It reports whether the grant is ending.
func (l *Lock) requestRelease(skipsMinimumHold bool) bool {
	group := &l.session.blocks
	group.mu.Lock()
	defer group.mu.Unlock()
	if l.block == blockRunning {
		l.setBlockStateLocked(blockReleasing)
	}
	group.skipsMinimumHold = group.skipsMinimumHold || skipsMinimumHold
	if group.count[blockRunning] > 0 || group.count[blockReleasing] > 1 {
		return false
	}
	if group.skipsMinimumHold || l.session.claim.atLeast == 0 {
		l.session.end(0)
	} else {
		l.session.end(l.keepUntil - l.session.now())
	}
	return true
}

// reenter returns a new Lock for the grant of an enclosing block, or nil if the claim needs its own grant.
func (c *Client) reenter(ctx context.Context, claim *claim) (*Lock, error) {
	if err := claim.validate(); err != nil {
		return nil, err
	}
	interruption := ctx.Err()
	for _, outer := range enclosing(ctx) {
		if outer.session.cluster != c.cluster || outer.Name() != claim.name {
			continue
		}
		if inner, err := outer.join(claim, interruption); inner != nil || err != nil {
			return inner, err
		}
	}
	return nil, nil
}

// join adds a running block to the grant. It returns nil if the block of l has ended, or if its mode is insufficient.
func (l *Lock) join(claim *claim, interruption error) (*Lock, error) {
	l.session.blocks.mu.Lock()
	defer l.session.blocks.mu.Unlock()
	if !l.block.isRunning() {
		return nil, nil
	} else if err := l.Err(); err != nil {
		return nil, err
	} else if l.block == blockReleasing {
		return nil, &LostError{Name: l.Name(), Token: l.token, Reason: ReasonReleased}
	} else if interruption != nil || !l.session.claim.covers(claim) {
		return nil, interruption
	}
	inner := &Lock{session: l.session, token: l.token, keepUntil: l.keepUntil, isInner: true}
	inner.setBlockStateLocked(blockRunning)
	return inner, nil
}

package holdfast

import (
	"context"
	"testing"
)

func TestRejectionOfAKnownKeyIsFinalAtTheFirstAddress(t *testing.T) {
	onBothTransports(t, func(s *simulation) {
		revoking := func(o *operation, apply func() fields) fields {
			if o.node != "a" {
				return apply()
			}
			revoked := problem(401, "unauthenticated")
			revoked["keyKnown"] = true
			return revoked
		}
		s.locked(func() { s.network, s.dials = revoking, revoking })
		_, err := s.TryAcquire(s.ctx, "x")
		wantError(s.T, err, ErrUnauthenticated)
	})
}

func TestNameAndOneOfItsAddressesCountAsOneRejection(t *testing.T) {
	nodes := newNodeList([]string{"http://locks", "http://other"}, monotonicClock)
	nodes.onChange = func() {}
	nodes.lookup = func(context.Context, string) ([]string, error) { return []string{"192.0.2.1", "192.0.2.2"}, nil }
	d := &driver{cluster: &cluster{nodes: nodes}}
	isFinalAt := func(index int) bool { return (&connection{driver: d, node: nodes.all()[index]}).recordRejection(false) }
	wantEqual(t, "name", isFinalAt(0), false)
	nodes.resolve(nodes.groups[0])
	wantEqual(t, "first address", isFinalAt(0), false)
	wantEqual(t, "second address", isFinalAt(1), true)
}

// Package holdfast is a client for the Holdfast distributed lock service.
//
//	lock, err := client.Acquire(ctx, "invoices") // ctx limits only the wait
//	if err != nil {
//		return err
//	}
//	defer lock.Release(context.Background())
//	return sendInvoices(lock.Context(), lock.Token())
//
// A lock is a lease that the client renews in the background. The lease starts when the last successful renewal was
// sent, and counts as lost after 90% of the TTL. [Lock.Context] is therefore canceled before the cluster can grant the
// lock to another client. A process can still be paused between a check and a write: send [Lock.Token] with every
// write, so that the resource can reject an earlier holder.
//
// A failed node, a leader election and a lost response are not errors. The client retries at another node, and each
// request takes effect at most once.
//
// All types are safe for concurrent use. Package holdfasttest has an in-memory cluster for tests.
package holdfast

// Package holdfast is a client for the Holdfast distributed lock service.
//
//	lock, err := client.Acquire(ctx, "invoices") // ctx limits only the wait
//	if err != nil {
//		return err
//	}
//	defer lock.Release(context.Background())
//	return sendInvoices(lock.Context(), lock.Token())
//
// A lock is a lease that the client renews in the background. The lease counts from before the last successful renewal
// was sent, and the client gives it up after 90% of the TTL. So [Lock.Context] is canceled before the cluster can grant
// the lock to anyone else. A process can still be paused between a check and a write: send [Lock.Token] with every
// write, so that the resource can reject an earlier holder.
//
// A failed node, a leader election and a lost response are not errors. The client retries at another node, and each
// request takes effect at most once.
//
// All types are safe for concurrent use. Package holdfasttest has an in-memory cluster for tests.
package holdfast

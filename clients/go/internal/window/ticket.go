package window

import "container/list"

// A Ticket is the position of an acquire in the window or before it. It is in at most one queue.
type Ticket[A any] struct {
	Acquire A

	queue   *queue[A]
	element *list.Element

	// While the ticket is held back: its limit, the order of entry for equal limits, and its index in limitHeap.
	deadline, order int64
	slot            int
}

type queue[A any] struct{ list.List }

func (q *queue[A]) first() *Ticket[A] { return q.Front().Value.(*Ticket[A]) }

func (t *Ticket[A]) moveTo(to *queue[A]) {
	if t.queue != nil {
		t.queue.Remove(t.element)
	}
	if t.queue = to; to != nil {
		t.element = to.PushBack(t)
	}
}

// A limitHeap orders the held-back tickets by their limits. It implements heap.Interface.
type limitHeap[A any] []*Ticket[A]

func (h limitHeap[A]) Len() int { return len(h) }

func (h limitHeap[A]) Less(i, j int) bool {
	return h[i].deadline < h[j].deadline || (h[i].deadline == h[j].deadline && h[i].order < h[j].order)
}

func (h limitHeap[A]) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].slot, h[j].slot = i, j
}

func (h *limitHeap[A]) Push(item any) {
	t := item.(*Ticket[A])
	t.slot, *h = len(*h), append(*h, t)
}

func (h *limitHeap[A]) Pop() any {
	last := len(*h) - 1
	t := (*h)[last]
	(*h)[last], *h = nil, (*h)[:last]
	return t
}

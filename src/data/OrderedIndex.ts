/**
 * A generic B+ tree of items ordered by key. Insertion, removal and seeking to a key are O(log n).
 *
 * Keys are unique. Nodes are freed when empty and never merged (Johnson and Shasha, 1993: "why free-at-empty is better
 * than merge-at-half"). Keys inserted in order cost a few comparisons each and fill their nodes. New items are buffered
 * outside the tree until the next read, so a short-lived item costs almost nothing.
 */
import { ShortLivedMap } from "./ShortLivedMap.ts"

export class OrderedIndex<K, T> {
  readonly #keyOf: (item: T) => K
  readonly #compare: (left: K, right: K) => number
  #root: Node<K, T> = { items: [] }
  /** Recently added items, buffered until they are inserted into the tree. */
  readonly #buffer = new ShortLivedMap<K, T>()

  constructor(keyOf: (item: T) => K, compare: (left: K, right: K) => number) {
    this.#keyOf = keyOf
    this.#compare = compare
  }

  /** Adds an item. Its key must be new. */
  add(item: T): void {
    this.#buffer.set(this.#keyOf(item), item)
    if (this.#buffer.size >= bufferedMax) this.#flush()
  }

  /** Removes the item with this key, if there is one. */
  remove(key: K): void {
    if (this.#buffer.delete(key)) return
    const isEmpty = this.#delete(this.#root, key)
    if (isEmpty) this.#root = { items: [] }
    while (isBranch(this.#root) && this.#root.children.length === 1) this.#root = this.#root.children[0]!
  }

  /** The item with the lowest key. */
  get first(): T | undefined {
    this.#flush()
    let node = this.#root
    while (isBranch(node)) node = node.children[0]!
    return node.items[0]
  }

  has(key: K): boolean {
    if (this.#buffer.has(key)) return true
    let node = this.#root
    while (isBranch(node)) node = node.children[this.#childAt(node, key)]!
    return this.#isAt(node, this.#itemAt(node, key), key)
  }

  /** Iterates in order, starting at this key. The index must not change during iteration. */
  *from(key: K): Generator<T> {
    this.#flush()
    for (const leaf of this.#leaves(this.#root, key)) {
      for (let at = this.#itemAt(leaf, key); at < leaf.items.length; at++) yield leaf.items[at]!
    }
  }

  /** Flushes the buffered items into the tree. */
  #flush(): void {
    if (this.#buffer.size === 0) return
    for (const [key, item] of this.#buffer) {
      const right = this.#insert(this.#root, key, item)
      if (right !== undefined) this.#root = { keys: [right.key, right.key], children: [this.#root, right.node] }
    }
    this.#buffer.clear()
  }

  /** Yields whole leaves, because each yielded value passes through one generator per level. */
  *#leaves(node: Node<K, T>, key: K): Generator<Leaf<T>> {
    if (!isBranch(node)) return yield node
    for (let at = this.#childAt(node, key); at < node.children.length; at++) {
      yield* this.#leaves(node.children[at]!, key)
    }
  }

  #insert(node: Node<K, T>, key: K, item: T): Split<K, T> | undefined {
    if (!isBranch(node)) return this.#insertInLeaf(node, key, item)
    const lastKey = node.keys.at(-1)!
    const at = this.#compare(lastKey, key) <= 0 ? node.keys.length - 1 : this.#childAt(node, key)
    const right = this.#insert(node.children[at]!, key, item)
    if (right === undefined) return undefined
    node.keys.splice(at + 1, 0, right.key)
    node.children.splice(at + 1, 0, right.node)
    return node.children.length > nodeSizeMax ? splitBranch(node, splitPoint(node.children, at + 1)) : undefined
  }

  #insertInLeaf(leaf: Leaf<T>, key: K, item: T): Split<K, T> | undefined {
    const { items } = leaf
    const last = items.at(-1)
    const isLast = last === undefined || this.#compare(this.#keyOf(last), key) < 0
    const at = isLast ? items.length : this.#itemAt(leaf, key)
    items.splice(at, 0, item)
    if (items.length <= nodeSizeMax) return undefined
    const right = items.splice(splitPoint(items, at))
    return { key: this.#keyOf(right[0]!), node: { items: right } }
  }

  /** Deletes a key from a subtree, and returns whether the subtree is now empty. */
  #delete(node: Node<K, T>, key: K): boolean {
    if (!isBranch(node)) {
      const at = this.#itemAt(node, key)
      if (this.#isAt(node, at, key)) node.items.splice(at, 1)
      return node.items.length === 0
    }
    const at = this.#childAt(node, key)
    if (this.#delete(node.children[at]!, key)) {
      node.keys.splice(at, 1)
      node.children.splice(at, 1)
    }
    return node.children.length === 0
  }

  #isAt(leaf: Leaf<T>, at: number, key: K): boolean {
    return at < leaf.items.length && this.#compare(this.#keyOf(leaf.items[at]!), key) === 0
  }

  /** The index of the first item at or after the key. */
  #itemAt(leaf: Leaf<T>, key: K): number {
    let low = 0
    let high = leaf.items.length
    while (low < high) {
      const middle = (low + high) >> 1
      if (this.#compare(this.#keyOf(leaf.items[middle]!), key) < 0) low = middle + 1
      else high = middle
    }
    return low
  }

  /** Returns the index of the child whose range contains the key. The first child has no lower bound. */
  #childAt(branch: Branch<K, T>, key: K): number {
    let low = 0
    let high = branch.keys.length - 1
    while (low < high) {
      const middle = (low + high + 1) >> 1
      if (this.#compare(branch.keys[middle]!, key) <= 0) low = middle
      else high = middle - 1
    }
    return low
  }
}

const nodeSizeMax = 64

/** The maximum number of buffered items. Inserting this many into the tree takes less than a millisecond. */
const bufferedMax = 1_024

interface Leaf<T> {
  readonly items: Array<T>
}

/** An interior node of the B+ tree. Child `i` holds the keys from `keys[i]` up to, but excluding, `keys[i + 1]`. */
interface Branch<K, T> {
  readonly keys: Array<K>
  readonly children: Array<Node<K, T>>
}

type Node<K, T> = Leaf<T> | Branch<K, T>

interface Split<K, T> {
  readonly key: K
  readonly node: Node<K, T>
}

const isBranch = <K, T>(node: Node<K, T>): node is Branch<K, T> => "children" in node

/**
 * Where to split a full node: in the middle, or before the new item if it is last. Keys inserted in order thus produce
 * full nodes.
 */
const splitPoint = ({ length }: ReadonlyArray<unknown>, inserted: number): number =>
  inserted === length - 1 ? inserted : length >> 1

const splitBranch = <K, T>(branch: Branch<K, T>, at: number): Split<K, T> => {
  const keys = branch.keys.splice(at)
  return { key: keys[0]!, node: { keys, children: branch.children.splice(at) } }
}

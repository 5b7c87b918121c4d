interface TreeNode<Value> {
  /** Label of the edge from the parent. */
  label: string
  value: Value | undefined
  /** Keyed by the first code unit of the label. Leaves have no map, which would triple their size. */
  children: Map<number, TreeNode<Value>> | undefined
}

const newNode = <Value>(label: string, value: Value | undefined): TreeNode<Value> => ({
  label,
  value,
  children: undefined,
})

/** A radix tree of values keyed by prefix. A longest-prefix lookup takes one step per node on the matching path. */
export class PrefixTree<Value> {
  readonly #root = newNode<Value>('', undefined)

  set(prefix: string, value: Value): void {
    let node = this.#root
    let at = 0
    while (at < prefix.length) {
      const child = node.children?.get(prefix.charCodeAt(at))
      if (child === undefined) {
        node.children ??= new Map()
        node.children.set(prefix.charCodeAt(at), newNode(prefix.slice(at), value))
        return
      }
      const shared = sharedLength(child.label, prefix, at)
      node = shared === child.label.length ? child : split(node, child, shared)
      at += shared
    }
    node.value = value
  }

  /** Returns the value for the longest prefix of `text`. */
  longest(text: string): Value | undefined {
    let node = this.#root
    let found = node.value
    for (let at = 0; at < text.length; at += node.label.length) {
      const child = node.children?.get(text.charCodeAt(at))
      if (child === undefined || !text.startsWith(child.label, at)) break
      node = child
      if (child.value !== undefined) found = child.value
    }
    return found
  }

  /** Yields the values of all keys that start with `prefix`. */
  *below(prefix: string): Generator<Value> {
    let node = this.#root
    for (let at = 0; at < prefix.length; at += node.label.length) {
      const child = node.children?.get(prefix.charCodeAt(at))
      const rest = prefix.slice(at)
      if (child === undefined || !(child.label.startsWith(rest) || rest.startsWith(child.label))) return
      node = child
    }
    yield* valuesOf(node)
  }
}

function* valuesOf<Value>(node: TreeNode<Value>): Generator<Value> {
  if (node.value !== undefined) yield node.value
  for (const child of node.children?.values() ?? []) yield* valuesOf(child)
}

function sharedLength(label: string, text: string, at: number): number {
  let length = 0
  while (length < label.length && label.charCodeAt(length) === text.charCodeAt(at + length)) length++
  return length
}

/** Splits the label of `below` at `at` and inserts a node there. */
function split<Value>(above: TreeNode<Value>, below: TreeNode<Value>, at: number): TreeNode<Value> {
  const between = newNode<Value>(below.label.slice(0, at), undefined)
  above.children?.set(between.label.charCodeAt(0), between)
  below.label = below.label.slice(at)
  between.children = new Map([[below.label.charCodeAt(0), below]])
  return between
}

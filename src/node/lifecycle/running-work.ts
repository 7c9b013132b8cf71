// Work of the program that a library has begun, such as the handler of an order. A node lets it finish before it begins to stop.

/** Tells the work to end. @returns a promise of that end, or undefined if there is nothing to wait for. */
export type FinishWork = () => Promise<unknown> | undefined

const works = new WeakMap<object, Set<FinishWork>>()

/** @returns a function that removes it. */
export function addWork(node: object, finish: FinishWork): () => void {
  const all = works.get(node) ?? new Set<FinishWork>()
  works.set(node, all.add(finish))
  return () => void all.delete(finish)
}

/** Tells all work of a node to end. @returns a promise that never rejects, or undefined if there is nothing to wait for. */
export function finishWork(node: object): Promise<unknown> | undefined {
  const ends = [...(works.get(node) ?? [])].flatMap((finish) => finish() ?? [])
  return ends.length === 0 ? undefined : Promise.allSettled(ends)
}

// A radix tree that finds the topics with which a message begins. The time depends on the length of
// the match, and not on the number of topics. Spec: sockets.md 6.1.

import { concatenate, NO_BYTES } from '../base/bytes.ts'
import { COMMAND_BYTES_MAX } from '../zmtp/frame-reader.ts'

/** The longest topic that fits into a command behind the name SUBSCRIBE (sockets.md 6.8). */
export const SOCKET_TOPIC_BYTES_MAX = COMMAND_BYTES_MAX - 10

interface Branch<Value> {
  /** The bytes between the parent and this branch. */
  label: Uint8Array
  value: Value | undefined
  /** By the first byte of their labels. */
  children: Map<number, Branch<Value>> | undefined
}

/** A map from topics to values. */
export class TopicTree<Value> {
  readonly #root: Branch<Value> = { label: NO_BYTES, value: undefined, children: undefined }

  get(topic: Uint8Array): Value | undefined {
    return this.#pathTo(topic)?.at(-1)?.value
  }

  set(topic: Uint8Array, value: Value): void {
    let branch = this.#root
    for (let at = 0; at < topic.length; at += branch.label.length) {
      const byte = topic[at] as number
      branch.children ??= new Map()
      const { children } = branch
      branch = children.get(byte) ?? { label: topic.slice(at), value, children: undefined }
      const { label } = branch
      const count = commonBytes(label, topic, at)
      if (count < label.length) {
        branch.label = label.slice(count)
        const rest = new Map([[label[count] as number, branch]])
        branch = { label: label.slice(0, count), value: undefined, children: rest }
      }
      children.set(byte, branch)
    }
    branch.value = value
  }

  delete(topic: Uint8Array): void {
    const path = this.#pathTo(topic)
    if (path === undefined) return
    const [branch, parent] = path.reverse() as [Branch<Value>, Branch<Value>?]
    branch.value = undefined
    if (parent === undefined) return
    if (branch.children === undefined) {
      parent.children?.delete(branch.label[0] as number)
      if (parent !== this.#root) join(parent)
    } else join(branch)
  }

  /**
   * Visits the value of each topic with which the frame begins, until `visit` returns true.
   * @returns whether it did.
   */
  some(frame: Uint8Array, visit: (value: Value) => boolean): boolean {
    let branch: Branch<Value> | undefined = this.#root
    for (let at = 0; branch !== undefined; branch = childAt(branch, frame, at)) {
      if (branch.value !== undefined && visit(branch.value)) return true
      at += branch.label.length
    }
    return false
  }

  #pathTo(topic: Uint8Array): Branch<Value>[] | undefined {
    const path: Branch<Value>[] = []
    let branch: Branch<Value> | undefined = this.#root
    for (let at = 0; branch !== undefined; branch = childAt(branch, topic, at)) {
      path.push(branch)
      at += branch.label.length
      if (at === topic.length) return path
    }
    return undefined
  }
}

/** The child whose whole label matches the bytes at this offset. */
function childAt<Value>(
  { children }: Branch<Value>,
  bytes: Uint8Array,
  at: number,
): Branch<Value> | undefined {
  const child = at < bytes.length ? children?.get(bytes[at] as number) : undefined
  return child && commonBytes(child.label, bytes, at) === child.label.length ? child : undefined
}

function commonBytes(label: Uint8Array, bytes: Uint8Array, at: number): number {
  const countMax = Math.min(label.length, bytes.length - at)
  let count = 0
  while (count < countMax && label[count] === bytes[at + count]) count++
  return count
}

/** Joins a branch without a value to its only child, so that nothing remains of a deleted topic. */
function join<Value>(branch: Branch<Value>): void {
  if (branch.children?.size === 0) branch.children = undefined
  if (branch.value !== undefined || branch.children?.size !== 1) return
  for (const child of branch.children.values()) {
    branch.label = concatenate([branch.label, child.label])
    branch.value = child.value
    branch.children = child.children
  }
}

/** Copies of one map, and a network that carries their messages by hand. */

import { createHash } from 'node:crypto'
import { createEntry, decodedOf, hasValue, headOf } from '../../../protocol/maps/entry.ts'
import { EntryTable } from '../../../protocol/maps/entry-table.ts'
import { decodeMapMessage, encodeMapMessage } from '../../../protocol/maps/maps.ts'
import { PendingWrites } from '../../../protocol/maps/pending-writes.ts'
import { Replica } from '../../../protocol/maps/replica.ts'
import { encodeValue } from '../../../protocol/values/values.ts'

export const hash = (bytes) => new Uint8Array(createHash('sha256').update(bytes).digest())
export const sign = (digest) => Uint8Array.of(...digest, ...digest)
export const runOf = (number) => String(number).padStart(16, '0')

const HEAD = { deletes: 0, writes: 1, run: runOf(1), writtenAt: 0, expiresMs: 0, seen: [] }
const dataOf = (value) => (value === undefined ? undefined : encodeValue(value))

/** An entry with any head. Without a value, it is a deletion. */
export function entryOf(key, value, head = {}) {
  const whole = { ...HEAD, writer: 'w', signer: undefined, ...head }
  return createEntry(hash, { key, head: whole, value: dataOf(value) }, 0, sign)
}

let runCount = 100

/**
 * A table with its drafts. The writer `forger` signs wrongly, and those in `banned` lack the right.
 */
export class Copy {
  banned = new Set()

  constructor(name = 'w') {
    const allows = (entry) => !this.banned.has(headOf(entry).writer)
    const isGenuine = (entry) => headOf(entry).writer !== 'forger'
    this.name = name
    this.table = new EntryTable(hash, { isGenuine, allows, admits: allows })
    this.pendingWrites = new PendingWrites(this.table, runOf(runCount++), sign)
  }

  createPending(key, value, { expiresMs = 0, now = 0 } = {}) {
    const said = { writer: this.name, writtenAt: 0, expiresMs, signer: undefined }
    return this.pendingWrites.createPending({ key, value: dataOf(value), ...said }, now)
  }

  write(key, value, options) {
    const entry = this.createPending(key, value, options)
    this.pendingWrites.release(entry)
    this.table.commit(entry, options?.now ?? 0)
    return entry
  }

  all() {
    const entries = [...this.table.entries()].filter(hasValue)
    return Object.fromEntries(entries.map((entry) => [entry.key, decodedOf(entry)]))
  }

  /** The values of the winner and the loser of each new conflict. */
  conflicts() {
    const events = this.table.takeEvents().filter(({ type }) => type === 'conflict')
    return events.map(({ kept, lost }) => [decodedOf(kept), decodedOf(lost)])
  }
}

/** Nodes whose names are hexadecimal digits. Their random choice is always the first one. */
export class Network {
  now = 0
  nodes = new Map()
  /** Returns true for a message that must not arrive. */
  drops = (_sent) => false
  #sent = []

  add(name, { isHolder = true, findMs = 0, peerCount = 0, ...more } = {}) {
    const uuid = name.padEnd(32, '0')
    const options = {
      isHolder,
      findMs,
      peerCount: () => peerCount,
      random: () => 0,
      objectTo() {},
      ...more,
    }
    const node = Object.assign(new Copy(name), { uuid })
    node.replica = new Replica(node.table, options, this.now)
    node.replica.handleTimeout(this.now)
    this.nodes.set(uuid, node)
    return node
  }

  /** Open holders that have all met, and have nothing left to say. */
  addAll(...names) {
    const nodes = names.map((name) => this.add(name))
    for (const [at, node] of nodes.entries()) this.meet(node, ...nodes.slice(0, at))
    this.run(2_000)
    this.take()
    return nodes
  }

  meet(node, ...others) {
    for (const other of others) {
      node.replica.handleEnter(other.uuid)
      other.replica.handleEnter(node.uuid)
    }
    this.deliver()
  }

  remove(node) {
    this.nodes.delete(node.uuid)
    for (const { replica } of this.nodes.values()) replica.handleExit(node.uuid, this.now)
    this.deliver()
  }

  publish(node, key, value, options) {
    const entry = node.createPending(key, value, { now: this.now, ...options })
    node.pendingWrites.release(entry)
    node.replica.publish([entry], this.now)
    this.deliver()
  }

  /** The disk of a node catches up. */
  save(node) {
    node.replica.handleSaved(node.table.changeCount)
    this.deliver()
  }

  /** Gives a node a message that the other one has not made. */
  say(from, to, message) {
    to.replica.handleMessage(from.uuid, [encodeMapMessage(message, this.now)], this.now)
  }

  deliver() {
    for (let count = -1; count < this.#sent.length; ) {
      count = this.#sent.length
      for (const node of this.nodes.values()) {
        for (const { to, frame } of node.replica.takeOutgoing()) {
          for (const uuid of to) this.#carry(node, this.nodes.get(uuid), frame)
        }
      }
    }
  }

  run(ms) {
    const endAt = this.now + ms
    this.deliver()
    while (this.now < endAt) {
      const replicas = [...this.nodes.values()].map(({ replica }) => replica)
      const nextAt = Math.min(endAt, ...replicas.map((replica) => replica.pollTimeout()))
      this.now = Math.max(this.now + 1, nextAt)
      for (const replica of replicas) replica.handleTimeout(this.now)
      this.deliver()
    }
  }

  /** The messages of a type since the last call, or all. */
  take(type) {
    return this.#sent.splice(0).filter((sent) => sent.type === (type ?? sent.type))
  }

  /** The same as `a>b`, sorted. */
  ways(type) {
    return this.take(type)
      .map(({ from, to }) => `${from}>${to}`)
      .sort()
  }

  #carry(from, to, frame) {
    const message = decodeMapMessage(hash, [frame], this.now)
    const sent = { ...message, from: from.name, to: to.name, at: this.now, bytes: frame.length }
    this.#sent.push(sent)
    if (!this.drops(sent)) to.replica.handleMessage(from.uuid, [frame], this.now)
  }
}

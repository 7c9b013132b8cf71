// Finds the thread that has bound an `inproc` name, and hands it one end of a MessageChannel.

import type { BroadcastChannel, MessagePort } from 'node:worker_threads'
import type { SocketThreads, StreamTaker, ThreadDial } from '../socket-host.ts'
import { nodeCrypto } from './lazy-crypto.ts'
import { PortStream } from './message-port-stream.ts'
import { openChannel, workerThreads } from './thread-broadcast.ts'
import { claimHandler, hasHandler, inheritedClaims } from './zap-handler-claims.ts'

/** One copy of Lyre in one thread. */
interface Place {
  readonly threadId: number
  readonly copyId: string
}

/**
 * A broadcast between threads. With `place`, it announces where the name is bound. Without `place`,
 * it asks who has bound the name.
 */
interface Notice {
  readonly name: string
  readonly place?: Place
}

/**
 * Listeners of the program for `workerMessage` also get this message, so its first field identifies
 * it as Lyre's.
 */
interface Handover {
  readonly lyre: string
  readonly name: string
  readonly port: MessagePort
}

const offers = new Map<string, StreamTaker>()
const seekers = new Map<string, Set<(dial: ThreadDial | undefined) => void>>()
let channel: BroadcastChannel | undefined
let here: Place | undefined
let hasWarned = false

export function systemThreads(): SocketThreads {
  // Bun and Deno cannot count a channel's listeners, so create the shared counter of ZAP handlers
  // now, for later workers to inherit.
  if ('bun' in process.versions || 'deno' in process.versions) inheritedClaims()
  return { isWorker: () => !workerThreads().isMainThread, offer, seek, claimHandler, hasHandler }
}

function offer(name: string, take: StreamTaker): () => void {
  offers.set(name, take)
  announce(name)
  return () => void offers.delete(name)
}

function seek(name: string, find: (dial: ThreadDial | undefined) => void): () => void {
  const finders = seekers.get(name) ?? new Set()
  seekers.set(name, finders.add(find))
  broadcast({ name })
  return () => {
    if (finders.delete(find) && finders.size === 0) seekers.delete(name)
  }
}

function announce(name: string): void {
  if (here === undefined) {
    here = { threadId: workerThreads().threadId, copyId: nodeCrypto().randomUUID() }
    process.on('workerMessage', handleHandover)
  }
  broadcast({ name, place: here })
}

function broadcast(notice: Notice): void {
  channel ??= openChannel('names', handleNotice)
  channel.postMessage(notice)
}

function handleNotice({ name, place }: Notice): void {
  if (place === undefined) {
    if (offers.has(name)) announce(name)
  } else for (const find of Array.from(seekers.get(name) ?? [])) find(dialOf(name, place))
}

function dialOf(name: string, { threadId, copyId }: Place): ThreadDial | undefined {
  const threads = workerThreads()
  const isHere = threadId === threads.threadId
  if (!isHere && typeof threads.postMessageToThread !== 'function') {
    warnOnce(name)
    return undefined
  }
  return (take) => {
    const { port1, port2: port } = new threads.MessageChannel()
    const handover: Handover = { lyre: copyId, name, port }
    startStream(port1, take)
    if (isHere) process.emit('workerMessage', handover, threadId)
    else {
      // It fails if the thread has ended meanwhile.
      threads.postMessageToThread(threadId, handover, [port]).catch(() => port1.close())
    }
  }
}

function handleHandover(message: unknown): void {
  const handover = message as Handover | null | undefined
  if (!handover || handover.lyre !== here?.copyId) return
  const take = offers.get(handover.name)
  if (take === undefined) handover.port.close()
  else startStream(handover.port, take)
}

function startStream(port: MessagePort, take: StreamTaker): void {
  const stream = new PortStream(port)
  stream.start(take(stream))
}

function warnOnce(name: string): void {
  if (hasWarned) return
  hasWarned = true
  process.emitWarning(
    `A socket cannot reach inproc://${name} in another thread, because this runtime has no postMessageToThread(). Use ipc:// or tcp:// between threads.`,
  )
}

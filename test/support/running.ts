/**
 * Knows which test has started each thing that keeps the process alive: sockets, servers, children,
 * threads, watchers, timers, and calls of the file system. A thing belongs to the test in whose
 * asynchronous context it was created, also if tests run in parallel.
 */

import { AsyncResource, createHook, executionAsyncResource } from 'node:async_hooks'
import { setImmediate, setTimeout } from 'node:timers/promises'

/** The types of node:async_hooks, by the names that a failure uses. */
const KINDS = new Map([
  ['TCPWRAP', 'a TCP connection'],
  ['TCPSERVERWRAP', 'a TCP server'],
  ['UDPWRAP', 'a UDP socket'],
  ['PIPEWRAP', 'a pipe'],
  ['PIPESERVERWRAP', 'a server on a pipe'],
  ['PROCESSWRAP', 'a child process'],
  ['WORKER', 'a thread'],
  ['FSEVENTWRAP', 'a watcher of files'],
  ['STATWATCHER', 'a watcher of files'],
  ['FSREQCALLBACK', 'a call of the file system'],
  ['FSREQPROMISE', 'a call of the file system'],
  ['FILEHANDLECLOSEREQ', 'a call of the file system'],
  ['Timeout', 'a timer'],
  ['Immediate', 'an immediate'],
])

/**
 * A longer timer is not waited for, because it would slow down the tests, and no test would fail.
 */
const SHORT_TIMER_MS = 1_000

const OWNER = Symbol('owner')

interface Resource {
  [OWNER]?: object | undefined
  /**
   * Calls of the file system have none. It is false after `unref()`, and undefined after the close.
   */
  hasRef?(): boolean | undefined
  /** The length of a timer. */
  _idleTimeout?: number
  /** Whether a timer or an immediate has run for the last time, or was cleared. */
  _destroyed?: boolean
}

interface Thing {
  readonly kind: string
  readonly resource: Resource
  readonly origin: { stack?: string }
}

const things = new Map<number, Thing>()
/** The calls of `leftRunning()` that are waiting. */
let waitingCount = 0

// Node.js creates these streams at their first use, and they would belong to that test.
void [process.stdout, process.stderr]

/**
 * Once enabled, it follows each new thing. It has no callback `destroy`, because with one, Node.js
 * follows each promise until it is collected.
 */
export const tracking = createHook({
  init(id, type, triggerId, resource: Resource) {
    // A connection that a server accepts has no context.
    resource[OWNER] = presentOwner() ?? things.get(triggerId)?.resource[OWNER]
    const kind = KINDS.get(type)
    // The virtual timers of scenarios have the same type as real ones.
    if (kind === undefined || resource instanceof AsyncResource) return
    // Simulations create many immediates, and a stack is expensive. One that is left was created
    // while `leftRunning()` waited.
    const hasOrigin = type !== 'Immediate' || waitingCount > 0
    things.set(id, { kind, resource, origin: hasOrigin ? captureOrigin() : {} })
  },
  after(id) {
    const { resource } = things.get(id) ?? {}
    // A call of the file system has ended with its only callback.
    if (resource && (resource.hasRef === undefined || resource._destroyed)) things.delete(id)
  },
})

/** The owner of the present asynchronous context. */
export function presentOwner(): object | undefined {
  return (executionAsyncResource() as Resource)[OWNER]
}

/** All that is started in this asynchronous context belongs to `owner`. */
export function assign(context: object, owner: object): void {
  ;(context as Resource)[OWNER] = owner
}

/**
 * Waits until the things of some owners have ended, because a close takes some turns. Call it in a
 * context of another owner.
 * @returns the things that still run, each with the place that started it.
 */
export async function leftRunning(
  isWanted: (owner: object | undefined) => boolean,
  boundMs: number,
): Promise<string[]> {
  const deadline = performance.now() + boundMs
  waitingCount++
  for (;;) {
    // The callbacks of promises may start more.
    await setImmediate()
    for (const [id, { resource }] of things) if (hasEnded(resource)) things.delete(id)
    const left = [...things.values()].filter(
      ({ resource }) => isWanted(resource[OWNER]) && isAlive(resource),
    )
    if (left.every(isLongTimer) || performance.now() > deadline) {
      waitingCount--
      return [...new Set(left.map(describe))]
    }
    await setTimeout(1)
  }
}

function hasEnded(resource: Resource): boolean {
  return resource._destroyed || (resource.hasRef !== undefined && resource.hasRef() === undefined)
}

function isAlive(resource: Resource): boolean {
  return resource.hasRef === undefined || resource.hasRef() === true
}

function isLongTimer({ resource }: Thing): boolean {
  return (resource._idleTimeout ?? 0) > SHORT_TIMER_MS
}

function captureOrigin(): Thing['origin'] {
  const origin = {}
  const { stackTraceLimit } = Error
  // The first ten frames may all be those of Node.js.
  Error.stackTraceLimit = 20
  Error.captureStackTrace(origin)
  Error.stackTraceLimit = stackTraceLimit
  return origin
}

function describe({ kind, origin }: Thing): string {
  const frames = String(origin.stack).split('\n').slice(1)
  const ours = frames.filter(
    (frame) => /:\d/.test(frame) && !/node:|node_modules|running\.ts/.test(frame),
  )
  return [kind, ...ours.slice(0, 4).map((frame) => frame.trim())].join('\n  ')
}

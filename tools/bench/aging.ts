/**
 * Makes a process old before it is measured. V8 lays out the objects of a class by those that it
 * has seen, so code can become slower once peers have come and gone and their objects were
 * collected.
 */

import { once } from 'node:events'
import { type AddressInfo, connect, createServer } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import type { Lyre, LyreOptions, Peer } from 'lyre'
import { programPath } from './paths.ts'
import { withPrograms } from './program.ts'

/** The task of visitor.ts. */
export interface VisitorTask {
  readonly host: { readonly uuid: string; readonly endpoint: string }
  /** The main entry of the build. Default: that of this checkout. */
  readonly lyre?: string
  /** What a visitor needs to reach the host, such as a key. */
  readonly options?: LyreOptions
  /** Whether a visitor offers the service `visit`, and calls that of the host. */
  readonly hasCalls?: boolean
}

type Visitor = Omit<VisitorTask, 'host'>

const VISITS = 8
/** Connections close in this time. */
const CLOSE_MS = 30
/** V8 keeps an unused layout for two collections. */
const COLLECTIONS = 3
/** These objects take about 6 MiB. */
const BALLAST_COUNT = 110_000

const ballast: object[] = []

setFlagsFromString('--expose-gc')
/** Runs a full collection. */
export const collect = runInNewContext('gc') as () => void

/**
 * Fills the heap as the rest of a program would. Below 8 MiB of heap, which only a bare program
 * has, V8 makes far fewer full collections. That would favour the smallest contender.
 */
export function addBallast(): void {
  for (let at = 0; at < BALLAST_COUNT; at++) ballast.push({ one: at, two: at, three: at })
}

/** A visit for contenders with bare sockets: two connect, exchange some bytes and close. */
export async function visitSockets(): Promise<void> {
  const server = createServer({ noDelay: true }, (socket) => socket.resume().end('hello'))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const { port } = server.address() as AddressInfo
  const socket = connect({ host: '127.0.0.1', port, noDelay: true })
  await once(socket.resume().end('hello'), 'close')
  await once(server.close(), 'close')
}

/**
 * Repeats a visit, with full collections after each. A process that is quiet or runs for long has
 * them by itself.
 */
export async function age(visit: () => Promise<void>): Promise<void> {
  for (let count = 0; count < VISITS; count++) {
    await visit()
    await sleep(CLOSE_MS)
    for (let round = 0; round < COLLECTIONS; round++) collect()
  }
}

/**
 * Lets peers visit a started node. That ages all nodes of the process, as long as none of them has
 * another peer. The visitors have a process of their own, so that their objects do not count here.
 * @param meanwhile runs during each visit.
 */
export function ageNode(
  lyre: Lyre,
  visitor: Visitor = {},
  meanwhile?: (peer: Peer) => Promise<unknown>,
): Promise<void> {
  const task: VisitorTask = { ...visitor, host: { uuid: lyre.uuid, endpoint: lyre.endpoint ?? '' } }
  const command = [process.execPath, programPath('visitor'), JSON.stringify(task)]
  return withPrograms((start) => {
    const program = start('the visitor', command)
    const ask = (word: string, event: 'enter' | 'exit') => {
      program.tell(word)
      return Promise.all([new Promise((done) => lyre.once(event, done)), program.told(word)])
    }
    return age(async () => {
      await ask('come', 'enter')
      await meanwhile?.(lyre.peers()[0] as Peer)
      await ask('go', 'exit')
    })
  })
}

/**
 * Ages the process with a node of its own, for measured nodes that start later or would meet too
 * early.
 */
export async function ageProcess(
  create: (options: LyreOptions) => Lyre,
  visitor?: Visitor,
): Promise<void> {
  const lyre = create({ interface: '127.0.0.1', beacon: false })
  await lyre.start()
  await ageNode(lyre, visitor)
  await lyre.stop()
}

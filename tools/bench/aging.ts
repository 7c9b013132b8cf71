/**
 * Makes a process old before it is measured. V8 lays out the objects of a class by those that it has seen, so code can become slower
 * once peers have come and gone and their objects were collected.
 */

import { setTimeout as sleep } from 'node:timers/promises'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import type { Lyre, LyreOptions, Peer } from 'lyre'
import { programPath } from './paths.ts'
import { withPrograms } from './program.ts'
import type { VisitorTask } from './visitor.ts'

type Visitor = Omit<VisitorTask, 'host'>

const VISITS = 8
/** Connections close in this time. */
const CLOSE_MS = 30
/** V8 keeps an unused layout for two collections. */
const COLLECTIONS = 3

setFlagsFromString('--expose-gc')
/** Runs a full collection. */
export const collect = runInNewContext('gc') as () => void

/** Repeats a visit, with full collections after each. A process that is quiet or runs for long has them by itself. */
export async function age(visit: () => Promise<void>): Promise<void> {
  for (let count = 0; count < VISITS; count++) {
    await visit()
    await sleep(CLOSE_MS)
    for (let round = 0; round < COLLECTIONS; round++) collect()
  }
}

/**
 * Lets peers visit a started node. That ages all nodes of the process, as long as none of them has another peer. The visitors have a
 * process of their own, so that their objects do not count here.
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

/** Ages the process with a node of its own, for measured nodes that start later or would meet too early. */
export async function ageProcess(
  create: (options: LyreOptions) => Lyre,
  visitor?: Visitor,
): Promise<void> {
  const lyre = create({ interface: '127.0.0.1', beacon: false })
  await lyre.start()
  await ageNode(lyre, visitor)
  await lyre.stop()
}

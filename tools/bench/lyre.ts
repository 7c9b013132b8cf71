/**
 * Lyre as users run it: the packed build, its public API and default limits. Each node has its own
 * network on loopback and gets the endpoints of the others, so that a hundred listeners in one
 * process do not connect to each other.
 */

import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import { dirname } from 'node:path'
import { pathToFileURL } from 'node:url'
import type { Lyre, Peer } from 'lyre'
import { acceptedBy } from './accepted-options.ts'
import { ageNode } from './aging.ts'
import {
  type Contender,
  type End,
  fail,
  type Hear,
  NETWORK_KEY,
  serve,
  type Task,
} from './contender.ts'
import { Build } from './doors/door.ts'

const GROUP = 'BENCH'
const FOUND_MS = 60_000
const CALLS_IN_FLIGHT = 256

function load({ lyre }: Task): Promise<typeof import('lyre')> {
  return import(pathToFileURL(lyre).href)
}

async function open(task: Task, index: number, hear: Hear): Promise<Lyre> {
  const { port, role, logged, sealed, zeroCopy } = task
  const build = await load(task)
  const lyre = build.createLyre({
    ...acceptedBy(build, { searchMs: 0, zeroCopy }),
    interface: '127.0.0.1',
    beaconPort: port + index,
    ...(sealed && { networkKey: NETWORK_KEY }),
    ...(logged && role === 'hear' && { headers: { 'X-ZRELOG': await collect() } }),
  })
  if (task.style === 'events') void readEvents(lyre, (content) => hear(content, index))
  else if (task.style === 'calls' && role === 'hear') serveCalls(lyre, task, hear)
  else {
    lyre.on('whisper', ({ content }) => hear(content[0] as Uint8Array, index))
    lyre.on('shout', ({ content }) => hear(content[0] as Uint8Array, index))
  }
  await lyre.start()
  return lyre
}

async function readEvents(lyre: Lyre, hear: (content: Uint8Array) => void): Promise<void> {
  for await (const event of lyre.events()) {
    if (event.type === 'whisper') hear(event.content[0] as Uint8Array)
  }
}

interface Sum {
  add(one: number, other: number): number
}

function loadServices({ lyre }: Task): typeof import('lyre/services') {
  return new Build(dirname(dirname(lyre))).load('./services')
}

function serveCalls(lyre: Lyre, task: Task, hear: Hear): void {
  const { defineService, serve } = loadServices(task)
  const content = new Uint8Array(task.bytes)
  serve(lyre, defineService<Sum>('sum'), {
    add(one, other) {
      hear(content, 0)
      return one + other
    },
  })
}

/** Each message is a small call. */
function caller(lyre: Lyre, task: Task): End['send'] {
  const { defineService, use } = loadServices(task)
  const sum = use(lyre, defineService<Sum>('sum'))
  let openCount = 0
  let resume: (() => void) | undefined
  const finish = (): void => {
    openCount--
    resume?.()
    resume = undefined
  }
  return () => {
    sum.add(openCount++, 1).then(finish, fail)
    if (openCount < CALLS_IN_FLIGHT) return undefined
    return new Promise<void>((resolve) => {
      resume = resolve
    })
  }
}

/** Opens the nodes of this process, which has aged when it returns. */
async function openAll(task: Task, hear: Hear): Promise<Lyre[]> {
  const { count, aged, sealed, lyre } = task
  const lyres = await Promise.all(Array.from({ length: count }, (_, at) => open(task, at, hear)))
  const options = sealed ? { networkKey: NETWORK_KEY } : {}
  if (aged) await ageNode(lyres[0] as Lyre, { lyre, options })
  return lyres
}

/** The greeting, the READY and a subscription to level info of a SUB that speaks ZMTP 3.0. */
const SUBSCRIPTION =
  'ff00000000000000007f03004e554c4c00000000000000000000000000000000' +
  `${'00'.repeat(32)}04190552454144590b536f636b65742d5479706500000003535542` +
  '000501aaa20203'

/**
 * A collector that subscribes and reads nothing.
 * @returns its endpoint.
 */
async function collect(): Promise<string> {
  const server = createServer((socket) => {
    socket.on('error', () => {})
    socket.write(Buffer.from(SUBSCRIPTION, 'hex'))
    socket.pause()
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return `tcp://127.0.0.1:${(server.address() as AddressInfo).port}`
}

/** An application that logs a hundred records a second. The clock is not read for each message. */
const RECORD_MS = 10
const MESSAGES_PER_LOOK = 500

/** An end that logs at the same rate while its level excludes these records. */
function logger(lyre: Lyre, { address, send }: End): End {
  let count = 0
  let onCount = 0
  let saidAt = 0
  return {
    address,
    send(content) {
      if (++count % MESSAGES_PER_LOOK === 0 && performance.now() - saidAt >= RECORD_MS) {
        saidAt = performance.now()
        lyre.log('info', 'the temperature has changed', { room: 'kitchen', celsius: 21.5 })
      }
      return send(content)
    },
    log(isOn) {
      lyre.logLevel = isOn ? 'info' : 'off'
      const [collector] = lyre.diagnostics().log.collectors
      if (isOn && ++onCount === 20 && !collector?.sent) fail('nothing was collected')
    },
  }
}

/** @param text is sent in place of each content. */
function whisperer(lyre: Lyre, peer: Peer, text?: string): End['send'] {
  return (content) => {
    if (lyre.whisper(peer, text ?? content) !== 1) fail('a whisper was queued to nobody')
    return lyre.congested({ peer }) ? lyre.drained({ peer }) : undefined
  }
}

function shouter(lyre: Lyre, count: number): End['send'] {
  const options = { group: GROUP }
  return (content) => {
    const reached = lyre.shout(GROUP, content)
    if (reached !== count) fail(`a shout was queued to ${reached} of ${count}`)
    return lyre.congested(options) ? lyre.drained(options) : undefined
  }
}

const contender: Contender = {
  listen: async (task, hear) =>
    Promise.all(
      (await openAll(task, hear)).map(async (lyre): Promise<End> => {
        lyre.join(GROUP)
        let send: End['send'] | undefined
        lyre.on('enter', ({ peer }) => {
          send = whisperer(lyre, peer)
        })
        return {
          address: `${lyre.uuid} ${lyre.endpoint}`,
          send: (content) => send?.(content),
        }
      }),
    ),
  call: async (task, hear) =>
    Promise.all(
      (await openAll(task, hear)).map(async (lyre) => {
        for (const address of task.addresses) {
          const [uuid = '', endpoint = ''] = address.split(' ')
          lyre.requirePeer({ uuid, endpoint })
        }
        const { length } = task.addresses
        const [peer] = await lyre.waitForPeers(length, { group: GROUP, timeoutMs: FOUND_MS })
        if (task.style === 'calls') return { address: '', send: caller(lyre, task) }
        const text = task.style === 'strings' ? 'x'.repeat(task.bytes) : undefined
        const send = length === 1 && peer ? whisperer(lyre, peer, text) : shouter(lyre, length)
        const end = { address: '', send }
        return task.logged ? logger(lyre, end) : end
      }),
    ),
}

await serve(contender)

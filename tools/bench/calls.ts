/**
 * Compares calls of a service with bare whispers between two processes on loopback:
 * `npm run bench -- calls`. Both are measured in turns in the same run, because a busy machine is
 * slower for all. Prints the median of the rounds.
 */

import { type ChildProcess, fork } from 'node:child_process'
import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { fileURLToPath } from 'node:url'
import { createLyre, type Lyre, type Peer } from 'lyre'
import { defineService, serve, use } from 'lyre/services'
import { ageNode } from './aging.ts'
import type { Visit } from './visitor.ts'

interface Sum {
  add(one: number, other: number): number
}
const sum = defineService<Sum>('sum')
const ROUNDS = 7
const ROUND_TRIPS = 3_000
const PIPELINED = 100_000

async function freePort(): Promise<number> {
  const socket = createSocket('udp4').bind(0, '127.0.0.1')
  await once(socket, 'listening')
  const { port } = socket.address()
  socket.close()
  return port
}

function median(values: readonly number[]): number {
  return values.toSorted((one, other) => one - other)[values.length >> 1] as number
}

/**
 * Microseconds of processor time that both processes have used. It hardly depends on what else the
 * machine does.
 */
async function usedBy(child: ChildProcess): Promise<number> {
  child.send('used')
  const [theirs] = await once(child, 'message')
  return theirs + used()
}

function used(): number {
  const { user, system } = process.cpuUsage()
  return user + system
}

/** Ages this process with peers that call and are called. */
async function ageWithCalls(): Promise<void> {
  const lyre = createLyre({ interface: '127.0.0.1', beacon: false })
  const visit = defineService<Visit>('visit')
  serve(lyre, visit, { greet: () => 'hello' })
  await lyre.start()
  await ageNode(lyre, { hasCalls: true }, (peer) => use(lyre, visit, { peer }).greet())
  await lyre.stop()
}

/** The other process: answers whispers and calls. */
async function answer(beaconPort: number): Promise<void> {
  const lyre = createLyre({ interface: '127.0.0.1', beaconPort })
  lyre.on('whisper', ({ peer, content }) => lyre.whisper(peer, content))
  serve(lyre, sum, { add: (one, other) => one + other })
  await lyre.start()
  process.on('message', () => process.send?.(used()))
  process.once('disconnect', () => lyre.stop())
}

/** Sends whispers, each after the answer to the last one. */
async function whisper(lyre: Lyre, peer: Peer): Promise<void> {
  let resolve = () => {}
  const hear = () => resolve()
  lyre.on('whisper', hear)
  for (let count = 0; count < ROUND_TRIPS; count++) {
    await new Promise<void>((heard) => {
      resolve = heard
      lyre.whisper(peer, '["add",1,2]')
    })
  }
  lyre.off('whisper', hear)
}

/** Makes calls, each after the result of the last one. */
async function call(lyre: Lyre): Promise<void> {
  const one = use(lyre, sum)
  for (let count = 0; count < ROUND_TRIPS; count++) await one.add(count, 1)
}

/** Makes all calls at once. */
async function callAtOnce(lyre: Lyre): Promise<void> {
  const one = use(lyre, sum)
  const answers = Array.from({ length: PIPELINED }, (_, index) => one.add(index, 1))
  const results = await Promise.all(answers)
  if (results.some((result, index) => result !== index + 1)) throw new Error('a result is wrong')
}

async function measure(): Promise<void> {
  const beaconPort = await freePort()
  const child = fork(fileURLToPath(import.meta.url), [String(beaconPort)])
  const lyre = createLyre({ interface: '127.0.0.1', beaconPort })
  await lyre.start()
  const [peer] = await lyre.waitForPeers(1, { timeoutMs: 20_000 })
  if (peer === undefined) throw new Error('the other process is missing')

  const cases = {
    'whisper and answer': { count: ROUND_TRIPS, run: () => whisper(lyre, peer) },
    'call and result': { count: ROUND_TRIPS, run: () => call(lyre) },
    'calls at once': { count: PIPELINED, run: () => callAtOnce(lyre) },
  }
  const times = new Map(Object.keys(cases).map((name) => [name, [] as [number, number][]]))

  // The first round warms up.
  for (let round = 0; round <= ROUNDS; round++) {
    for (const [name, { count, run }] of Object.entries(cases)) {
      const begunAt = performance.now()
      const usedBefore = await usedBy(child)
      await run()
      const us = (performance.now() - begunAt) * 1_000
      const usedUs = (await usedBy(child)) - usedBefore
      if (round > 0) times.get(name)?.push([us / count, usedUs / count])
    }
  }

  for (const [name, rounds] of times) {
    const [us, usedUs] = [0, 1].map((index) => median(rounds.map((each) => each[index] ?? 0)))
    console.log(`${name}: ${us?.toFixed(1)} us each, ${usedUs?.toFixed(1)} us of processor time`)
  }

  await lyre.stop()
  child.disconnect()
  await once(child, 'exit')
}

await ageWithCalls()
const [port] = process.argv.slice(2)
await (port === undefined ? measure() : answer(Number(port)))

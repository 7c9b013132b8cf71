/** Pairs of new nodes meet in this process, one at a time. Their start and stop do not count. */

import { pathToFileURL } from 'node:url'
import type { LyreOptions } from 'lyre'
import { acceptedBy } from './accepted-options.ts'
import { addBallast, ageProcess } from './aging.ts'
import { COMPILED_MS, fail, NETWORK_KEY, tell } from './contender.ts'

/** The task of the program. */
export interface MeetingTask {
  readonly lyre: string
  readonly sealed: boolean
}

const MEASURED_MS = 1_500

const { lyre, sealed }: MeetingTask = JSON.parse(process.argv[2] ?? '{}')
const build: typeof import('lyre') = await import(pathToFileURL(lyre).href)
const options: LyreOptions = {
  interface: '127.0.0.1',
  beacon: false,
  ...acceptedBy(build, { searchMs: 0 }),
  ...(sealed && { networkKey: NETWORK_KEY }),
}

/** @returns the processor time from the dial until each node has the other as its peer. */
async function meet(): Promise<number> {
  const caller = build.createLyre(options)
  const listener = build.createLyre(options)
  await Promise.all([caller.start(), listener.start()])

  const from = process.cpuUsage()
  caller.requirePeer({ uuid: listener.uuid, endpoint: listener.endpoint as string })
  await Promise.all([caller.waitForPeers(1), listener.waitForPeers(1)])
  const { user, system } = process.cpuUsage(from)

  await Promise.all([caller.stop(), listener.stop()])
  return (user + system) / 1_000
}

/** @returns the mean processor time of the meetings in this time. */
async function meetFor(ms: number): Promise<number> {
  const endAt = performance.now() + ms
  let cpuMs = 0
  let count = 0
  for (; performance.now() < endAt; count++) cpuMs += await meet()
  return cpuMs / count
}

process.on('uncaughtException', fail)
addBallast()
await ageProcess(() => build.createLyre(options), { lyre, options })
await meetFor(COMPILED_MS)
tell('met', { cpuMs: await meetFor(MEASURED_MS) })

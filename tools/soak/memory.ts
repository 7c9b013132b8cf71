/**
 * A sensor, a server with tabs, and `lyre pipe`, each a process with a limited heap, in a sealed
 * network on loopback. They exchange messages, values and calls that fail in every way. Between the
 * rounds, each collects its garbage and tells what remains.
 */

import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createNetworkKey } from 'lyre'
import { PipeDriver, playTab } from './drivers.ts'
import type { MemoryUse } from './probe.ts'

const ROUNDS = 10
/** Caches grow in the first rounds. */
const WARM_ROUNDS = 3
/** From the warm round to the last. With a million messages, it is 3 bytes for each. */
const GROWTH_BYTES_MAX = 2 * 2 ** 20
/** This file runs from tools/soak/ and from dist-tools/soak/tools/soak/. */
const ROOT = new URL('.', import.meta.resolve('lyre/package.json'))

export interface MemoryOptions {
  /**
   * The messages, and the failed calls, of the sensor and again of the pipe. Tabs send a tenth of
   * that.
   */
  readonly count: number
  readonly heapMb: number
  readonly beaconPort: number
}

type Uses = Readonly<Record<string, MemoryUse>>

/**
 * @returns the faults.
 * @throws if a process ends.
 */
export async function memorySoak(
  { count, heapMb, beaconPort }: MemoryOptions,
  report: (uses: Uses, round: number) => void,
): Promise<string[]> {
  const folder = mkdtempSync(join(tmpdir(), 'lyre-soak-'))
  const key = join(folder, 'key')
  const port = String(beaconPort)
  writeFileSync(key, (await createNetworkKey()).format(), { mode: 0o600 })

  const probe = new URL('dist-tools/soak/tools/soak/probe.js', ROOT)
  const start = (path: string, ...args: string[]): ChildProcess =>
    fork(new URL(path, ROOT), args, {
      execArgv: [`--max-old-space-size=${heapMb}`, '--expose-gc', `--import=${probe}`],
      env: {},
      stdio: ['pipe', 'pipe', 'inherit', 'ipc'],
    })

  const flags = ['--interface', '127.0.0.1', '--port', port, '--key', key, '--group', 'SOAK']
  const children = {
    sensor: start('dist-tools/soak/tools/soak/devices.js', 'sensor', port, key),
    server: start('dist-tools/soak/tools/soak/devices.js', 'server', port, key),
    pipe: start('dist/src/cli/main.js', 'pipe', ...flags),
  }

  const ends = Object.entries(children).map(async ([name, child]): Promise<never> => {
    const [code, signal] = await once(child, 'exit')
    throw new Error(`the ${name} ended with ${signal ?? code}`)
  })

  try {
    return await Promise.race([play(children, Math.ceil(count / ROUNDS), report), ...ends])
  } finally {
    for (const child of Object.values(children)) child.kill('SIGKILL')
    await Promise.allSettled(ends)
    rmSync(folder, { recursive: true })
  }
}

async function play(
  children: Readonly<Record<'sensor' | 'server' | 'pipe', ChildProcess>>,
  count: number,
  report: (uses: Uses, round: number) => void,
): Promise<string[]> {
  const { sensor, server } = children
  const pipe = new PipeDriver(children.pipe)
  const [[link]] = await Promise.all([once(server, 'message'), once(sensor, 'message')])

  const tabCount = Math.ceil(count / 10)
  const roundCount = 2 * count + tabCount
  const faults: string[] = []
  const rounds: Uses[] = []

  for (let round = 1; round <= ROUNDS; round++) {
    const counts = await Promise.all([
      ask<number>(sensor, count),
      pipe.play(count),
      playTab(link, tabCount),
    ])
    const failedCount = counts.reduce((sum, each) => sum + each)
    if (failedCount !== roundCount) faults.push(`${failedCount} of ${roundCount} calls failed`)

    const uses: Record<string, MemoryUse> = {}
    for (const [name, child] of Object.entries(children)) uses[name] = await ask(child, 'measure')
    rounds.push(uses)
    report(uses, round)
  }

  const heardCount = await ask<number>(server, 'count')
  if (heardCount !== ROUNDS * roundCount) {
    faults.push(`the server heard ${heardCount} of ${ROUNDS * roundCount} messages`)
  }
  return [...faults, ...Object.keys(children).flatMap((name) => growthOf(name, rounds))]
}

async function ask<Answer>(child: ChildProcess, question: string | number): Promise<Answer> {
  child.send(question)
  const [answer] = await once(child, 'message')
  return answer
}

/** It compares the lowest of two rounds, because a tab may still be leaving at the end of one. */
function growthOf(name: string, rounds: readonly Uses[]): string[] {
  const dataBytes = (use: MemoryUse): number => use.heapUsed + use.arrayBuffers - use.codeBytes
  const lowest = (some: readonly Uses[]): number =>
    Math.min(...some.map((uses) => dataBytes(uses[name]!)))
  const bytes = lowest(rounds.slice(-2)) - lowest(rounds.slice(WARM_ROUNDS - 1, WARM_ROUNDS + 1))
  return bytes > GROWTH_BYTES_MAX ? [`the memory of the ${name} grew by ${bytes} bytes`] : []
}

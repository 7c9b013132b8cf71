/** What a short command costs, beside a start of Node.js that does nothing. */

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import type { Door } from './door.ts'

const RUNS = 5
const NETWORK = { interface: '127.0.0.1', beaconPort: 20_000 + (process.pid % 10_000) }
/** Prints the processor time of a process at its end. */
const METER = `process.on('exit', () => {
  const { user, system } = process.cpuUsage()
  require('node:fs').writeSync(3, String(user + system))
})`

/** @throws Error if the program fails. */
export async function usOfProgram(folder: string, words: readonly string[]): Promise<number> {
  const meter = join(folder, 'meter.cjs')
  writeFileSync(meter, METER)
  const child = spawn(process.execPath, ['--require', meter, ...words], {
    env: { HOME: folder },
    stdio: ['ignore', 'ignore', 'inherit', 'pipe'],
  })
  const [us, [code]] = await Promise.all([
    text(child.stdio[3] as NodeJS.ReadableStream),
    once(child, 'exit'),
  ])
  if (code !== 0) throw new Error(`${words.join(' ')} has ended with ${code}`)
  return Number(us)
}

function doorOf(...words: readonly string[]): Door {
  return {
    name: `lyre ${words[0]}`,
    baseline: 'bare Node.js',
    async measure({ build, folder, isBaseline }) {
      const { startLyre } = build.load<typeof import('lyre')>('.')
      const { defineService, serve } = build.load<typeof import('lyre/services')>('./services')
      await using lyre = await startLyre({ name: 'lamp', searchMs: 0, ...NETWORK })
      serve(lyre, defineService<{ toggle(): boolean }>('lamp'), { toggle: () => true })
      lyre.on('whisper', () => {})

      const flags = ['--interface', NETWORK.interface, '--port', `${NETWORK.beaconPort}`]
      const command = [join(build.dist, 'src/cli/main.js'), ...words, ...flags]
      const times: number[] = []
      // The first run fills the caches.
      for (let run = 0; run <= RUNS; run++)
        times.push(await usOfProgram(folder, isBaseline ? ['--eval', ''] : command))
      return times.slice(1).sort((one, other) => one - other)[RUNS >> 1] as number
    },
  }
}

export const COMMANDS: readonly Door[] = [
  doorOf('call', 'lamp.toggle'),
  doorOf('send', '--peer', 'lamp', 'hello'),
  doorOf('status'),
]

/** Two nodes that log on loopback, and the records that a collector saved. */

import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Test } from 'tap'
import type { LogLine } from '../../src/index.ts'
import { parseLine } from '../../src/log-store/archive.ts'
import { startLogger } from './logger.ts'
import { freePort } from './nodes.ts'

/** Two nodes, and the flags for a command in their network. */
export async function village(t: Test) {
  const beaconPort = await freePort()
  const network = ['--interface', '127.0.0.1', '--port', String(beaconPort)]
  const start = (name: string) => startLogger(t, { name, beaconPort })
  const [kitchen, cellar] = await Promise.all([start('kitchen'), start('cellar')])
  return { network, kitchen, cellar }
}

/** All saved lines, except incomplete ones. */
export function savedIn(t: Pick<Test, 'ok'>, folder: string): LogLine[] {
  return readdirSync(folder).flatMap((name) => {
    const texts = readFileSync(join(folder, name), 'utf8').split('\n')
    t.ok(texts.slice(0, -1).every(parseLine), `all but the last line of ${name} are whole`)
    return texts.slice(0, -1).map((text) => parseLine(text) as LogLine)
  })
}

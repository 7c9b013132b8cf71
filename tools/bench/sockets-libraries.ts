/** The libraries of the benchmark `sockets`, and how their programs are started. */

import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { rivals } from './contender.ts'
import { entryIn } from './entries.ts'
import { programPath, RIVALS, ROOT } from './paths.ts'
import { compile, nameOfLyre } from './trials.ts'

export interface Library {
  readonly name: string
  /** It takes the arguments of sockets-task.ts. */
  readonly command: readonly string[]
  /** The file that programs load. Only for JavaScript. */
  readonly entry?: string
}

/** Debian's package is for this Python, and another one may come first in the PATH. */
const PYTHONS = ['/usr/bin/python3', 'python3']

/** Each finds a library, or gives the reason why it cannot be measured here. */
export const SOCKET_RIVALS = new Map<string, () => Library | string>([
  ['zeromq', findZeromq],
  ['pyzmq', findPyzmq],
  ['libzmq', findLibzmq],
])

/**
 * Lyre in that copy of dist/.
 * @throws Error if it has no sockets.
 */
export function lyreIn(folder: string, name = nameOfLyre(folder)): Library {
  const entry = entryIn(folder, './zeromq')
  if (!existsSync(entry)) throw new Error(`there is no build of lyre/zeromq in ${folder}`)
  return inJavaScript(name, entry)
}

function inJavaScript(name: string, entry: string): Library {
  return { name, entry, command: [process.execPath, programPath('sockets-node'), entry] }
}

function findZeromq(): Library | string {
  if (!existsSync(join(RIVALS, 'node_modules/zeromq'))) {
    return 'zeromq is not installed; run `npm ci --prefix tools/bench/rivals`'
  }
  const { version } = rivals(join(RIVALS, 'node_modules/zeromq/package.json'))
  return inJavaScript(`zeromq.js ${version}`, rivals.resolve('zeromq'))
}

function findPyzmq(): Library | string {
  for (const python of PYTHONS) {
    const { status, stdout } = spawnSync(python, ['-c', 'import zmq; print(zmq.__version__)'])
    if (status !== 0) continue
    const command = [python, join(ROOT, 'tools/bench/sockets.py')]
    return { name: `pyzmq ${String(stdout).trim()}`, command }
  }
  return 'pyzmq is not installed; on Debian run `apt-get install python3-zmq`'
}

function findLibzmq(): Library | string {
  const compiled = compile('sockets')
  if (typeof compiled === 'string') return compiled
  return { name: `libzmq ${compiled.version}`, command: [compiled.binary] }
}

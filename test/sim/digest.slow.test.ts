/**
 * The same seed is the same run on other versions of Node.js and other processors.
 * `LYRE_OTHER_NODEJS` names them, one command to a line, such as `/opt/node-24/bin/node`, or
 * `qemu-aarch64-static -L /usr/aarch64-linux-gnu /opt/arm64/bin/node`; `.ci/run` gets them where it
 * can.
 */

import { execFile } from 'node:child_process'
import { tmpdir } from 'node:os'
import { promisify } from 'node:util'
import t from 'tap'
import { MAIN } from '../support/command.ts'

/** Runs of different workloads and fidelities. */
const RUNS = [
  '--seed 1 --nodes 5 --minutes 2',
  '--seed 2 --nodes 6 --minutes 1 --workload hostile',
  '--seed 3 --nodes 4 --minutes 1 --workload flap --fidelity message',
  '--seed 4 --nodes 4 --minutes 1 --workload rolling --faults swarm,loss=0.3,split',
]
/** Emulated processors take much longer, so they get one run of each fidelity. */
const SHORT_RUNS = [
  '--seed 5 --nodes 3 --minutes 0.5 --workload hostile',
  '--seed 6 --nodes 3 --minutes 0.5 --workload flap --fidelity message',
]
const TIMEOUT_MS = 600_000

const { LYRE_OTHER_NODEJS } = process.env
const others = (LYRE_OTHER_NODEJS ?? '')
  .split('\n')
  .map((line) => line.trim())
  .filter((line) => line !== '')

/** A command before the binary of Node.js emulates its processor. */
function isEmulator(command: string): boolean {
  return /\s/.test(command)
}

/** The verdict and the digest of a run. */
async function digestOf(command: string, run: string): Promise<string> {
  const [program = '', ...options] = command.split(/\s+/)
  const args = [...options, MAIN, 'sim', ...run.split(' '), '--json', '--repro', tmpdir()]
  // Other tests check whether runs pass. Here they only have to fail in the same way.
  const { stdout } = await promisify(execFile)(program, args).catch((error) => error)
  const { digest, verdict } = JSON.parse(String(stdout).trimEnd().split('\n').at(-1) ?? '')
  return `${verdict} ${digest}`
}

const ownDigests = new Map<string, Promise<string>>()

/** The digest with this Node.js. Each run is played once for all tests. */
function ownDigestOf(run: string): Promise<string> {
  const digest = ownDigests.get(run) ?? digestOf(process.execPath, run)
  ownDigests.set(run, digest)
  return digest
}

t.setTimeout(TIMEOUT_MS)

t.test('another process has the same digests', async (t) => {
  for (const run of RUNS) {
    const [one, other] = await Promise.all([ownDigestOf(run), digestOf(process.execPath, run)])
    t.equal(one, other, run)
  }
})

t.test(
  'other versions of Node.js and other processors have the same digests',
  { skip: others.length === 0 && 'LYRE_OTHER_NODEJS names no other Node.js' },
  async (t) => {
    const emulators = others.filter(isEmulator)
    // The first test has compared this Node.js with itself.
    const natives = others.filter((command) => !isEmulator(command) && command !== process.execPath)
    const tasks = [
      ...RUNS.map((run) => ({ run, commands: natives })),
      ...SHORT_RUNS.map((run) => ({ run, commands: emulators })),
    ]
    for (const { run, commands } of tasks) {
      const [here, ...there] = await Promise.all([
        ownDigestOf(run),
        ...commands.map((command) => digestOf(command, run)),
      ])
      for (const [index, command] of commands.entries()) {
        t.equal(there[index], here, `${command}: ${run}`)
      }
    }
  },
)

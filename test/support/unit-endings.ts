/** The ways in which a unit ends. Real systemd and its stand-in both have to give these states. */

import type { Test } from 'tap'
import { Machine } from '../../src/fleet/systemd/machine.ts'
import { ProgramRun } from '../../src/fleet/systemd/program-run.ts'
import { newFolder } from './folders.ts'
import { eventually } from './heard.ts'

/** Runs a line of the shell as root, and returns its output. */
type Shell = (line: string) => Promise<string>

interface Ending {
  /** What the program does at SIGTERM, or when the step `end` tells it to end. */
  readonly does?: string
  readonly steps: readonly ('end' | 'stop' | 'start')[]
  readonly state: string
  /** The properties of its ProgramRun that are true. */
  readonly facts: readonly string[]
}

const KILL = 'kill -KILL $$'
const STOPPED = ['isStopped']
const CRASHED = ['awaitsRestart', 'hasCrashed']
const FACTS = [...STOPPED, ...CRASHED, 'wasKilled']

const ENDINGS: readonly Ending[] = [
  { does: 'exit 0', steps: ['end'], state: 'auto-restart', facts: ['awaitsRestart'] },
  { does: 'exit 1', steps: ['end'], state: 'auto-restart', facts: CRASHED },
  { does: 'exit 143', steps: ['end'], state: 'auto-restart', facts: CRASHED },
  { does: KILL, steps: ['end'], state: 'auto-restart', facts: [...CRASHED, 'wasKilled'] },
  { steps: ['stop'], state: 'dead', facts: STOPPED },
  { does: 'exit 0', steps: ['stop'], state: 'dead', facts: STOPPED },
  { does: 'exit 1', steps: ['stop'], state: 'failed', facts: STOPPED },
  { does: 'exit 143', steps: ['stop'], state: 'failed', facts: STOPPED },
  { does: KILL, steps: ['stop'], state: 'failed', facts: STOPPED },
  { does: 'exit 1', steps: ['end', 'stop'], state: 'dead', facts: STOPPED },
  { does: 'exit 143', steps: ['stop', 'stop'], state: 'failed', facts: STOPPED },
  { does: 'exit 143', steps: ['stop', 'start'], state: 'running', facts: [] },
]

const WAIT_MS = 120_000

/** The unit restarts as those of programs do, but so late that even a slow test sees it wait. */
function installCommandOf(name: string, { does }: Ending): string {
  return `cat > /run/${name}.sh << 'END'
trap '${does ?? '-'}' TERM
: > /run/${name}.ready
while [ ! -e /run/${name}.end ]; do sleep 0.2; done
${does ?? ''}
END
cat > /etc/systemd/system/${name}.service << 'END'
[Unit]
StartLimitIntervalSec=0
[Service]
Type=exec
ExecStart=/bin/sh /run/${name}.sh
Restart=always
RestartSec=1h
END
`
}

export async function playEndings(t: Test, shell: Shell): Promise<void> {
  const commands = ENDINGS.map((ending, index) => installCommandOf(`ending${index}`, ending))
  await shell(`mkdir -p /etc/systemd/system\n${commands.join('')}systemctl daemon-reload`)
  const run = async (command, args) => ({
    isOk: true,
    output: await shell([command, ...args].join(' ')),
  })
  const machine = new Machine({ root: newFolder(t), run } as never)

  for (const [index, { does = 'no handler', steps, state, facts }] of ENDINGS.entries()) {
    const name = `ending${index}`
    for (const step of ['start', ...steps]) await takeStep(shell, name, step)

    const found = await ProgramRun.find(machine, `${name}.service`)
    // The way of the end matters only for a crash, and systemd forgets it for a dead unit.
    const asked = FACTS.filter((fact) => fact !== 'wasKilled' || found.hasCrashed)
    t.strictSame(
      { state: await stateOf(shell, name), facts: asked.filter((fact) => found[fact]) },
      { state, facts },
      `with ${does}, a unit is ${state} after ${steps.join(' and ')}`,
    )
    await takeStep(shell, name, 'stop')
  }
}

async function takeStep(shell: Shell, name: string, step: string): Promise<void> {
  if (step === 'end') {
    await shell(`touch /run/${name}.end`)
    const hasEnded = async () => /^(auto-restart|dead|failed)$/.test(await stateOf(shell, name))
    return await eventually(`${name} has ended`, hasEnded, WAIT_MS)
  }

  await shell(`rm -f /run/${name}.ready; systemctl ${step} ${name}.service`)
  const isReady = async () => (await shell('ls /run')).includes(`${name}.ready`)
  if (step === 'start') await eventually(`${name} has set its handler`, isReady, WAIT_MS)
}

async function stateOf(shell: Shell, name: string): Promise<string> {
  const shown = await shell(`systemctl show --property=SubState ${name}.service`)
  return /^SubState=(.*)/m.exec(shown)?.[1] ?? ''
}

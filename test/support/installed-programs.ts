/** An installed machine with one program. A folder stands for /proc and /run. */

import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { Machine, runCommand } from '../../src/fleet/systemd/machine.ts'
import { type Changes, merge } from '../../src/project/installed-settings.ts'
import { newFolder } from './folders.ts'

/** What a program does, in seconds after its start. */
export interface Behaviour {
  readonly busyUntil?: number
  readonly nodeAt?: number
  /** It runs behind `lyre pipe`, and sends its first command then. */
  readonly commandAt?: number
  /** The node runs in a child process, which ends then. */
  readonly childEndsAt?: number
  readonly blocked?: readonly [from: number, until: number]
  readonly crashesAt?: number
  /** How it ends then, in the words of systemd. Default: with the exit code 1. */
  readonly ending?: string
  /** How many MiB its child process gains each second. */
  readonly leak?: number
  readonly output?: string
}

export function createPi(t, first: Behaviour, changes: Changes = {}) {
  const root = newFolder(t)
  const remove = (path: string) => rmSync(root + path, { recursive: true, force: true })
  let running = first
  let startedAt = 0
  let pid = 0

  function write(): void {
    const { busyUntil = 0, nodeAt, childEndsAt, blocked = [0, 0], crashesAt, leak = 0 } = running
    const age = pi.seconds - startedAt
    const child = pid + 1
    const stat = (state: string) => `1 (a b) ${state} ${'0 '.repeat(18)}${startedAt * 100}`
    const isDead = pi.isStopped || age >= crashesAt

    pi.put('/proc/uptime', `${pi.seconds}.00 0`)
    pi.put(`/proc/${pid}/stat`, stat(isDead ? 'Z' : age < busyUntil ? 'R' : 'S'))
    if (age === 0) pi.put(`/proc/${child}/stat`, stat('S'))
    if (age === childEndsAt) remove(`/proc/${child}`)
    if (leak > 0) pi.put(`/proc/${child}/status`, `VmSwap:\t ${age * leak * 1_024} kB`)

    if (running.commandAt !== undefined && [0, running.commandAt].includes(age)) {
      const at = age === running.commandAt ? pi.seconds * 1_000 : undefined
      pi.put('/run/lyre-app/first-command.json', JSON.stringify({ uuid: 'A', at }))
    }

    if (!(age >= nodeAt) || age >= childEndsAt || (age > blocked[0] && age < blocked[1])) return
    const times = { startedAt: (startedAt + nodeAt) * 1_000, at: pi.seconds * 1_000 }
    pi.put('/run/lyre-app/A.heartbeat', JSON.stringify({ name: 'pump', thread: child, ...times }))
  }

  async function run(command: string, args: readonly string[]) {
    if (command === 'grep') return runCommand(command, args)
    const [verb] = args
    if (verb === 'kill' || verb === 'restart') pi.commands.push(verb)
    if (verb === 'restart') pi.start()
    const state = pi.seconds - startedAt >= running.crashesAt ? 'auto-restart' : 'running'
    const ending = running.ending ?? 'ExecMainCode=1\nExecMainStatus=1'
    const shown = `MainPID=${pid}\nInvocationID=${pid}\n${ending}\nSubState=${pi.isStopped ? 'dead' : state}`
    return { isOk: true, errors: '', output: verb === 'show' ? shown : (running.output ?? '') }
  }

  const machine = new Machine({ root, run, node: '', lyre: '', user: undefined, hostName: 'pi' })
  const pi = {
    installed: { machine, app: 'app', settings: merge(changes) },
    seconds: 0,
    isStopped: false,
    /** What the program does after its next start. */
    version: first,
    commands: [] as string[],
    put(path: string, text: string): void {
      mkdirSync(dirname(root + path), { recursive: true })
      // Replacing the content of a file would make ext4 flush it.
      remove(path)
      writeFileSync(root + path, text)
    },
    start(): void {
      for (const path of ['/proc', '/run']) remove(path)
      running = pi.version
      startedAt = pi.seconds
      pid += 2
      pi.put(`/proc/${pid}/task/${pid}/children`, `${pid + 1} `)
      write()
    },
    async pause(ms: number): Promise<void> {
      for (let count = 0; count < ms / 1_000; count++) {
        pi.seconds++
        write()
      }
    },
  }

  pi.start()
  return pi
}

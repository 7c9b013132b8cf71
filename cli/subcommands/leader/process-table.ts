// The living processes of this machine, on systems other than Windows.

import { spawnSync } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'

/** A process that has not ended. */
export interface ProcessRow {
  readonly pid: number
  readonly parent: number
  readonly group: number
  /** Only Linux shows it. */
  readonly session?: number
  /** Differs between two processes that have had the same pid. */
  readonly id: string
  /** Whether it was started with an environment that contains this text. */
  carries(text: string): boolean
}

/** @returns undefined if the system does not show its processes. */
export function listProcesses(): ProcessRow[] | undefined {
  if (!['linux', 'android'].includes(process.platform)) return askPs()
  // The /proc of another PID namespace has the numbers of other processes.
  if (!readProc('self/stat').startsWith(`${process.pid} `)) return undefined
  return readdirSync('/proc').flatMap(readRow)
}

function readRow(name: string): ProcessRow[] {
  const stat = /^\d+$/.test(name) ? readProc(`${name}/stat`) : ''
  // The name of the program comes before these fields, and may contain anything.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ')
  const [state, parent, group, session] = fields
  const [threadCount, startedAt] = [fields[17], fields[19]]
  // A container without init keeps dead processes for ever. A process also counts as dead when only its first thread is.
  if (stat === '' || (state === 'Z' && Number(threadCount) <= 1)) return []
  return [
    {
      pid: Number(name),
      parent: Number(parent),
      group: Number(group),
      session: Number(session),
      id: `${name} ${startedAt}`,
      carries: (text) => readProc(`${name}/environ`).includes(text),
    },
  ]
}

/** @returns nothing if the process has ended, or hides the file. */
function readProc(path: string): string {
  try {
    return readFileSync(`/proc/${path}`, 'latin1')
  } catch {
    return ''
  }
}

function askPs(): ProcessRow[] | undefined {
  const withEnvironment = process.platform === 'darwin' ? '-E' : '-e'
  const args = ['-Aww', withEnvironment, '-o', 'pid,ppid,pgid,state,lstart,command']
  const env = { LC_ALL: 'C' }
  const { status, stdout } = spawnSync('/bin/ps', args, {
    encoding: 'latin1',
    env,
    maxBuffer: 2 ** 27,
  })
  if (status !== 0) return undefined
  return stdout.split('\n').flatMap((line) => {
    const [pid, parent, group, state = 'Z', ...rest] = line.trim().split(/\s+/, 9)
    if (!/^\d+$/.test(pid ?? '') || state.startsWith('Z')) return []
    const numbers = { pid: Number(pid), parent: Number(parent), group: Number(group) }
    return [{ ...numbers, id: [pid, ...rest].join(' '), carries: (text) => line.includes(text) }]
  })
}

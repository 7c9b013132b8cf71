// The living processes of this machine, on systems other than Windows.

import { spawnSync } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import { parseProcessStat } from '../../../src/base/process-stat.ts'

/** A process that has not ended. */
export interface ProcessRow {
  readonly pid: number
  readonly parent: number
  readonly group: number
  /** The session id. Only available on Linux. */
  readonly session?: number
  /** A unique id, which differs even between processes that reuse a pid. */
  readonly id: string
  /** Whether it was started with an environment that contains this text. */
  hasInEnvironment(text: string): boolean
}

/** @returns undefined if the system does not show its processes. */
export function listProcesses(): ProcessRow[] | undefined {
  if (!['linux', 'android'].includes(process.platform)) return askPs()
  // If /proc belongs to another PID namespace, its pids mean other processes.
  if (!readProc('self/stat').startsWith(`${process.pid} `)) return undefined
  return readdirSync('/proc').flatMap(readRow)
}

function readRow(name: string): ProcessRow[] {
  const stat = /^\d+$/.test(name) ? parseProcessStat(readProc(`${name}/stat`)) : undefined
  // Skip zombies, which a container without init never reaps. State Z with several threads means
  // that only the main thread has ended.
  if (stat === undefined || (stat.state === 'Z' && stat.threadCount <= 1)) return []
  return [
    {
      pid: Number(name),
      parent: stat.parent,
      group: stat.group,
      session: stat.session,
      id: `${name} ${stat.startTicks}`,
      hasInEnvironment: (text) => readProc(`${name}/environ`).includes(text),
    },
  ]
}

/** @returns an empty string if the process has ended, or the file is not readable. */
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
    return [
      { ...numbers, id: [pid, ...rest].join(' '), hasInEnvironment: (text) => line.includes(text) },
    ]
  })
}

/**
 * A process that kills the children of a file of tests, and their descendants, when that file's
 * process has ended in any way. It reads a line `+PID` for each child that starts, and `-PID` for
 * each that ends.
 */

import { spawnSync } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import { createInterface } from 'node:readline'

const pids = new Set()
for await (const line of createInterface({ input: process.stdin })) {
  if (line.startsWith('+')) pids.add(Number(line.slice(1)))
  else pids.delete(Number(line.slice(1)))
}

// Windows ends the children of a process with it.
if (process.platform !== 'win32') {
  for (const pid of pids) {
    // A stopped process starts no more children, and keeps those that it has.
    signal(pid, 'SIGSTOP')
    for (const child of childrenOf(pid)) pids.add(Number(child))
  }
  for (const pid of pids) signal(pid, 'SIGKILL')
}

function signal(pid, name) {
  try {
    process.kill(pid, name)
  } catch {
    // It has ended by itself.
  }
}

function childrenOf(pid) {
  // Small installations of Linux have no pgrep.
  if (process.platform !== 'linux') {
    return String(spawnSync('pgrep', ['-P', String(pid)]).stdout).match(/\d+/g) ?? []
  }
  return readdirSync('/proc').filter((name) => /^\d+$/.test(name) && parentOf(name) === pid)
}

function parentOf(pid) {
  try {
    return Number(/^PPid:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))[1])
  } catch {
    return undefined
  }
}

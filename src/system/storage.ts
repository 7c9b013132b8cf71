// Small files that outlive the process, and the lock of their folder.

import {
  existsSync,
  linkSync,
  lstatSync,
  openSync,
  readSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { homedir } from 'node:os'
import { dirname } from 'node:path'
import { UsageError } from '../errors.ts'
import type { Folder, Storage, WriteOptions } from '../host.ts'
import { describeProcess, isRunning } from './processes.ts'
import { codeOf, makeFolder, pathIn, replaceFile, withFile } from './replace-file.ts'

const LOCK = 'lyre.lock'
/** Removing a lock never takes a process this long. */
const CLEAR_MS = 10_000
/** Files of Lyre are always smaller. */
const FILE_BYTES_MAX = 1_048_576

/** The folders of this machine. */
export const systemStorage: Storage = {
  folder: (path) => new SystemFolder(path),
  date: () => Date.now(),
}

class SystemFolder implements Folder {
  readonly #path: string

  constructor(path: string) {
    // Only shells expand the tilde. A folder that really has this name keeps its data.
    const isAtHome = /^~([/\\]|$)/.test(path) && !existsSync(path)
    this.#path = isAtHome
      ? attempt(`cannot find ${path}`, () => pathIn(homedir(), `.${path.slice(1)}`))
      : path
  }

  read(name: string): string | undefined {
    const path = pathIn(this.#path, name)
    return attempt(`cannot read ${path}`, () => {
      try {
        return withFile(openSync(path, 'r'), readSmall)
      } catch (error) {
        if (!isMissing(error)) throw error
        checkLinks(path)
        return undefined
      }
    })
  }

  writtenAt(name: string): number | undefined {
    const path = pathIn(this.#path, name)
    return attempt(`cannot read ${path}`, () => {
      const status = statSync(path, { throwIfNoEntry: false })
      return status?.isFile() ? status.mtimeMs : undefined
    })
  }

  write(name: string, text: string, { isSecret = false }: WriteOptions = {}): void {
    const path = pathIn(this.#path, name)
    attempt(`cannot write ${path}`, () => replaceFile(path, text, isSecret))
  }

  claim(): () => void {
    const path = pathIn(this.#path, LOCK)
    return attempt(`cannot write ${path}`, () => {
      makeFolder(this.#path)
      while (!lock(path)) {
        const holder = this.#holder()
        if (holder?.isRunning) {
          const rest = `give each node its own state folder, or remove ${path} if that process is no node`
          throw new UsageError(`${this.#path} is in use by process ${holder.pid}: ${rest}`)
        }
        if (holder !== undefined) this.#clear(path)
      }
      return () => rmSync(path, { force: true })
    })
  }

  /** The process that has the lock, or had it when it died. */
  #holder(): { readonly pid: string; readonly isRunning: boolean } | undefined {
    const text = this.read(LOCK)
    if (text === undefined) return undefined
    const [pid = ''] = text.split(' ')
    return { pid, isRunning: isRunning(text, this.writtenAt(LOCK) ?? Date.now()) }
  }

  /**
   * Removes the lock of a dead process. Only one process at a time may do this, and it checks the lock again. No process can get
   * a new lock while the old one exists.
   */
  #clear(path: string): void {
    const turn = `${path}.clear`
    if (lock(turn)) {
      try {
        if (this.#holder()?.isRunning === false) rmSync(path, { force: true })
      } finally {
        rmSync(turn, { force: true })
      }
    } else if (ageOf(turn) > CLEAR_MS) {
      // The process that was removing the lock has died.
      rmSync(turn, { force: true })
    }
  }
}

function attempt<Result>(what: string, act: () => Result): Result {
  try {
    return act()
  } catch (error) {
    if (error instanceof UsageError) throw error
    // The system adds its call and a path, which may be that of a draft, or part of a secret.
    const { message, syscall, code } = error as NodeJS.ErrnoException
    const [reason] = message.split(`, ${syscall}`)
    const cause = Object.assign(new Error(reason), { code })
    throw new UsageError(`${what}: ${reason}`, { cause })
  }
}

/** Pipes and devices do not tell their size. */
function readSmall(file: number): string {
  const bytes = Buffer.allocUnsafe(FILE_BYTES_MAX + 1)
  for (let done = 0; done < bytes.length; ) {
    const count = readSync(file, bytes, done, bytes.length - done, null)
    if (count === 0) return bytes.toString('utf8', 0, done)
    done += count
  }
  return ''
}

/** A file is not absent if a link on its path leads nowhere, for example to a disk that is not mounted. @throws Error then. */
function checkLinks(path: string): void {
  if (existsSync(path) || dirname(path) === path) return
  checkLinks(dirname(path))
  try {
    if (!lstatSync(path).isSymbolicLink()) return
  } catch (error) {
    if (isMissing(error)) return
    throw error
  }
  throw new Error(`the link ${path} leads nowhere (ENOENT)`)
}

function isMissing(error: unknown): boolean {
  return codeOf(error) === 'ENOENT' || codeOf(error) === 'ENOTDIR'
}

/**
 * Creates the lock file as a link, so that it is never empty: another process would take an empty one for that of a dead process.
 * @returns false if the file exists.
 */
function lock(path: string): boolean {
  const draft = `${path}.${process.pid}`
  const text = describeProcess()
  try {
    writeFileSync(draft, text, { mode: 0o644 })
    linkSync(draft, path)
    return true
  } catch (error) {
    if (codeOf(error) === 'EEXIST') return false
    // FAT, Android and others refuse links, each with its own code. Any other problem also occurs at the next attempt.
  } finally {
    if (existsSync(draft)) rmSync(draft, { force: true })
  }
  try {
    writeFileSync(path, text, { flag: 'wx', mode: 0o644 })
    return true
  } catch (error) {
    if (codeOf(error) === 'EEXIST') return false
    // A full disk may have room for the name, but not for the text.
    if ((error as NodeJS.ErrnoException).syscall === 'write') rmSync(path, { force: true })
    throw error
  }
}

/** Milliseconds since a file was written, also if the clock went back; 0 if it does not exist. */
function ageOf(path: string): number {
  return Math.abs(Date.now() - (statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? Date.now()))
}

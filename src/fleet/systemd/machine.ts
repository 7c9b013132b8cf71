// The machine on which the installer runs: the operations that read and change it.

import { execFile } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import { mkdir, readlink, rename, rm, symlink } from 'node:fs/promises'
import { dirname } from 'node:path'
import { disk, saveFile } from '../../index.ts'

/** The Unix group that may read the keys. */
export const KEY_GROUP = 'lyre'

/** The result of a command that has exited. */
export interface Outcome {
  readonly isOk: boolean
  readonly output: string
  readonly errors: string
}

/** The environment of the installer process. */
export interface MachineOptions {
  /** The folder that stands for `/`. Empty for the real one. */
  readonly root: string
  /** The real path of Node.js. */
  readonly node: string
  /** The folder of the running Lyre package. */
  readonly lyre: string
  /** The user who has called sudo. */
  readonly user: string | undefined
  readonly hostName: string
  readonly run: (command: string, args: readonly string[]) => Promise<Outcome>
}

/** The output of a crash can exceed the default of 1 MiB. */
const OUTPUT_BYTES_MAX = 2 ** 24

/** Runs a command without a shell. */
export function runCommand(command: string, args: readonly string[]): Promise<Outcome> {
  return new Promise((resolve) => {
    const child = execFile(
      command,
      args,
      { maxBuffer: OUTPUT_BYTES_MAX },
      (error, output, errors) =>
        resolve({ isOk: error === null, output, errors: errors.trim() || (error?.message ?? '') }),
    )
    child.stdin?.end()
  })
}

/**
 * File and command access to the machine. Paths omit the `root` prefix. Each change is atomic, and
 * durable once it resolves.
 */
export class Machine {
  readonly options: MachineOptions

  constructor(options: MachineOptions) {
    this.options = options
  }

  at(path: string): string {
    return this.options.root + path
  }

  /** @returns undefined if the file is absent. */
  read(path: string): string | undefined {
    return unlessAbsent(() => readFileSync(this.at(path), 'utf8'))
  }

  list(folder: string): string[] {
    return unlessAbsent(() => readdirSync(this.at(folder)).sort()) ?? []
  }

  /** @returns undefined if the path is no link. */
  targetOf(path: string): Promise<string | undefined> {
    return readlink(this.at(path)).catch(() => undefined)
  }

  /** The ids of the Unix groups. */
  groups(): Map<string, number> {
    const lines = (this.read('/etc/group') ?? '').matchAll(/^([^:\n]+):[^:\n]*:(\d+):/gm)
    return new Map(Array.from(lines, ([, name = '', id]) => [name, Number(id)]))
  }

  async makeFolder(path: string): Promise<void> {
    const first = await mkdir(this.at(path), { recursive: true })
    if (first === undefined) return
    for (let folder = this.at(path); folder.length >= first.length; folder = dirname(folder)) {
      await disk.sync(dirname(folder))
    }
  }

  async write(path: string, text: string, mode = 0o644): Promise<void> {
    await this.makeFolder(dirname(path))
    await saveFile(disk, this.at(path), text, { mode })
  }

  async link(path: string, target: string): Promise<void> {
    const tempPath = `${dirname(path)}/.lyre-link.draft`
    await this.makeFolder(dirname(path))
    await rm(this.at(tempPath), { force: true })
    await symlink(target, this.at(tempPath))
    await this.move(tempPath, path)
  }

  async move(from: string, to: string): Promise<void> {
    await rename(this.at(from), this.at(to))
    await disk.sync(this.at(dirname(to)))
  }

  async remove(path: string): Promise<void> {
    if (this.list(dirname(path)).length === 0) return
    await rm(this.at(path), { recursive: true, force: true })
    await disk.sync(this.at(dirname(path)))
  }

  attempt(command: string, ...args: readonly string[]): Promise<Outcome> {
    return this.options.run(command, args)
  }

  /**
   * @returns its output.
   * @throws Error if it fails.
   */
  async run(command: string, ...args: readonly string[]): Promise<string> {
    const { isOk, output, errors } = await this.attempt(command, ...args)
    if (isOk) return output
    throw new Error(`${[command, ...args].join(' ')} has failed: ${errors}`)
  }
}

function unlessAbsent<Result>(act: () => Result): Result | undefined {
  try {
    return act()
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined
    throw error
  }
}

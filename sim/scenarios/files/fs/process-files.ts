// The file system as the code of a program file uses it. Blocking calls take no virtual time, so a
// crash between two of them has to unwind the program.

import type { FileCalls, FileSystem } from '../../../../src/host/disk/file-system.ts'
import { createFileSystem } from '../../../world/disk/file-system.ts'
import type { Process } from '../../../world/network.ts'
import type { Machine } from '../process-interface.ts'
import type { ProjectFiles } from './project-files.ts'

/** The files of one process. */
export class ProcessFiles {
  /**
   * The file system that the program uses. It checks paths, and records blocking calls in the
   * history.
   */
  readonly system: FileSystem
  /** The same file system without checks, sandbox and recording, for the simulator itself. */
  readonly raw: FileSystem
  #pendingCount = 0

  /**
   * @param blocked is called after each blocking call, and fires the crash that the call has
   *   triggered, if any.
   */
  constructor(machine: Machine, process: Process, project: ProjectFiles, blocked: () => void) {
    const own = createFileSystem(process)
    const raw = createFileSystem(process, () => undefined)
    const check = (name: keyof FileCalls, args: readonly unknown[]) => {
      machine.checkAlive()
      project.check(machine, raw, name, args)
    }

    this.raw = raw
    this.system = {
      ...own,
      call: (name, ...args) => {
        check(name, args)
        own.record(name, args)
        try {
          return own.call(name, ...args)
        } finally {
          blocked()
          machine.checkAlive()
        }
      },
      request: async (name, ...args): Promise<never> => {
        if (!machine.executionContext.isOver) check(name, args)
        this.#pendingCount++
        try {
          return (await own.request(name, ...args)) as never
        } finally {
          this.#pendingCount--
        }
      },
    }
  }

  /** Whether the program waits for its disk. */
  get isBusy(): boolean {
    return this.#pendingCount > 0
  }
}

// The disk of a machine as one process sees it: calls take time, wait while the process is paused,
// and end with it.

import { bytesToUuid } from '../../../protocol/base/bytes.ts'
import type { FileCalls, FileSystem } from '../../../src/host/disk/file-system.ts'
import type { Process, SimulatedMachine, SimulatedNetwork } from '../network.ts'
import type { Place } from './inodes.ts'
import { DiskError, PATHS } from './paths.ts'
import type { Sandbox } from './sandbox.ts'
import { SimulatedCalls } from './system-calls.ts'
import { Volume } from './volume.ts'

/** The range of durations of a disk call, and of a sync. Syncs are as slow as on an SD card. */
const CALL_US = [50, 500] as const
const SYNC_US = [2_000, 20_000] as const

const volumes = new WeakMap<SimulatedMachine, Volume>()
/** The string that identifies each process in a lock file. */
const descriptions = new WeakMap<Process, string>()

/** The disk of a machine. It is empty at first. */
export function volumeOf(machine: SimulatedMachine, { clock }: SimulatedNetwork): Volume {
  const volume =
    volumes.get(machine) ?? new Volume(clock, machine.clock, machine.random.fork('disk'))
  volumes.set(machine, volume)
  return volume
}

/** The file system of a simulated process. */
export interface SimulatedFileSystem extends FileSystem {
  /** Adds a call to the history, before it is made. request() does this itself. */
  record(name: keyof FileCalls, args: readonly unknown[]): void
}

/** Creates the file system of a process. */
export function createFileSystem(
  process: Process,
  sandbox: () => Sandbox | undefined = () => process.sandbox,
): SimulatedFileSystem {
  const { machine, network } = process
  const volume = volumeOf(machine, network)
  const { random } = volume
  const calls = new SimulatedCalls(volume, sandbox)
  const resolve = (...parts: string[]): string => PATHS.resolve(volume.workingFolder, ...parts)
  const draw = () => bytesToUuid(random.bytes(16)).slice(0, 12)

  const call = (name: keyof FileCalls, ...args: unknown[]): never => {
    try {
      // Fail the calls of a crashed process, because its synchronous code keeps running after the
      // crash.
      if (process.state === 'crashed') throw new DiskError('EIO')
      return Reflect.apply(calls[name], calls, args) as never
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
      const advice =
        error.code === 'ENOENT'
          ? sandbox()?.adviceForMissing(resolve(String(args[0])))
          : error.advice
      throw explain(error, name, args, advice)
    }
  }

  const record: SimulatedFileSystem['record'] = (name, args) => {
    const written = name === 'write' ? (args[1] as Uint8Array) : undefined
    network.history.disk(machine, name, pathsIn(args).join(' '), written, calls.pathOf(args[0]))
  }

  const after = ([minUs, maxUs]: readonly [number, number], act: () => void) => {
    if (process.state === 'crashed') return
    network.clock.after(random.between(minUs, maxUs), () =>
      process.run(() => {
        act()
        network.woke()
      }),
    )
  }

  const syncUs = (): [number, number] => {
    const lateUs = Math.round(1_000 * machine.settings.syncMs)
    return [SYNC_US[0] + lateUs, SYNC_US[1] + lateUs]
  }

  return {
    async spaceOf() {
      const totalBytes = volume.condition.bytesMax
      return Number.isFinite(totalBytes) ? { freeBytes: volume.freeBytes, totalBytes } : undefined
    },
    call,
    record,
    async request(name, ...args): Promise<never> {
      const isSync = name === 'fsync' || name === 'fdatasync'
      const all = isSync ? [...args, network.clock.nowUs] : args
      try {
        return await new Promise<never>((done, failed) => {
          after(isSync ? syncUs() : CALL_US, () => {
            record(name, args)
            try {
              done(call(name, ...all))
            } catch (error) {
              failed(error)
            }
          })
        })
      } catch (error) {
        // Makes the stack trace show the functions that await the call, not the loop of the
        // simulation.
        Error.captureStackTrace?.(error as Error)
        throw error
      }
    },
    watch(path, callback) {
      const watched = calls.folder(path)
      const watcher = ({ folder, name }: Place) => {
        if (process.state === 'crashed') volume.watchers.delete(watcher)
        if (folder === watched) after(CALL_US, () => volume.watchers.has(watcher) && callback(name))
      }
      volume.watchers.add(watcher)
      return () => void volume.watchers.delete(watcher)
    },
    path: { ...PATHS, resolve },
    home: () => sandbox()?.home ?? '/home',
    date: () => Math.floor(volume.date),
    draw,
    describeProcess() {
      const description = descriptions.get(process) ?? `${random.between(2, 32_767)} ${draw()}`
      descriptions.set(process, description)
      return description
    },
    isRunning: (text) => [...machine.processes].some((other) => descriptions.get(other) === text),
  }
}

/** Adds the system call and its paths to an error, as Node.js does. */
function explain(
  error: DiskError,
  syscall: string,
  args: readonly unknown[],
  advice?: string,
): Error {
  const paths = pathsIn(args)
  error.message += `, ${syscall} ${paths.map((path) => `'${path}'`).join(' -> ')}`.trimEnd()
  if (advice !== undefined) error.message += `. ${advice}`
  return Object.assign(error, { syscall }, paths.length > 0 && { path: paths[0] })
}

function pathsIn(args: readonly unknown[]): string[] {
  return args.filter((arg) => typeof arg === 'string')
}

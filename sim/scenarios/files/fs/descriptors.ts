// The functions of node:fs that open a file, or take a descriptor.

import type { Machine } from '../process-interface.ts'
import { refuseInput } from '../process-object.ts'
import { bytesOf, flagsOf, modeOf, type Options, pathOf, positionOf } from './arguments.ts'
import { statsOf } from './path-functions.ts'
import { call, type Steps } from './syscall-generators.ts'

/**
 * Added to the disk's descriptors, which begin at 1, so that they do not collide with the standard
 * streams.
 */
const FD_BASE = 16

/** The functions of one process, by their names in node:fs. */
export function descriptorFunctions(machine: Machine) {
  /** The descriptors whose writes are synced. */
  const syncing = new Set<number>()

  function* open(given: unknown, how?: string | number | null, mode?: unknown): Steps<number> {
    const path = pathOf(given)
    const { flags, mustExist, syncs } = flagsOf(how ?? 'r')
    if (mustExist) yield* call('stat', path)
    const fd = FD_BASE + (yield* call('open', path, { flags, mode: modeOf(mode, 0o666) }))
    if (syncs) syncing.add(fd)
    return fd
  }

  function* close(fd: number): Steps<void> {
    syncing.delete(fd)
    if (!isOutput(fd)) yield* call('close', fd - FD_BASE)
  }

  function* read(fd: number, buffer: unknown, ...rest: unknown[]): Steps<number> {
    if (fd === 0) refuseInput(machine)
    const { bytes, position } = partOf(buffer, rest)
    return yield* call('read', fd - FD_BASE, bytes, 0, bytes.length, position)
  }

  function* write(fd: number, data: unknown, ...rest: unknown[]): Steps<number> {
    const { bytes, position } =
      typeof data === 'string'
        ? { bytes: bytesOf(data, rest[1] as BufferEncoding), position: positionOf(rest[0]) }
        : partOf(data, rest)
    if (isOutput(fd)) machine.print(Buffer.from(bytes).toString(), fd === 1)
    if (isOutput(fd) || bytes.length === 0) return bytes.length
    const count = yield* call('write', fd - FD_BASE, bytes, 0, bytes.length, position)
    if (syncing.has(fd)) yield* fsync(fd)
    return count
  }

  function* fsync(fd: number): Steps<void> {
    if (!isOutput(fd)) yield* call('fsync', fd - FD_BASE)
  }

  return {
    open,
    close,
    read,
    write,
    fsync,
    fdatasync: fsync,
    ftruncate: (fd: number, bytes = 0) => call('ftruncate', fd - FD_BASE, Math.max(0, bytes)),
    fchown: (fd: number, uid: number, gid: number) => call('fchown', fd - FD_BASE, uid, gid),
    fchmod: (fd: number, mode: unknown) => call('fchmod', fd - FD_BASE, modeOf(mode, 0)),
    *fstat(fd: number, options?: unknown) {
      if (fd === 0) refuseInput(machine)
      return statsOf(yield* call('fstat', fd - FD_BASE), options)
    },
    writev: (fd: number, buffers: readonly Uint8Array[], position?: unknown) =>
      write(fd, Buffer.concat(buffers), { position }),
  }
}

function isOutput(fd: number): boolean {
  return fd === 1 || fd === 2
}

/**
 * The buffer slice and file position that a call names.
 * @param rest the offset, length and position, or an object with them.
 */
function partOf(
  buffer: unknown,
  rest: readonly unknown[],
): { readonly bytes: Uint8Array; readonly position: number | null } {
  const [first] = rest
  const given = (
    typeof first === 'object' && first !== null
      ? first
      : { offset: first, length: rest[1], position: rest[2] }
  ) as Options
  const all = bytesOf(buffer)
  const offset = given.offset ?? 0
  const end = offset + (given.length ?? all.length - offset)
  if (offset >= 0 && offset <= end && end <= all.length) {
    return { bytes: all.subarray(offset, end), position: positionOf(given.position) }
  }
  const error = new RangeError('"offset" or "length" is outside of the buffer')
  throw Object.assign(error, { code: 'ERR_OUT_OF_RANGE' })
}

// The functions of node:fs that open a file, use it, and close it.

import { constants } from 'node:fs'
import { DiskError } from '../../../world/disk/paths.ts'
import { bytesOf, type Options, optionsOf, pathOf } from './arguments.ts'
import type { descriptorFunctions } from './descriptors.ts'
import { call, type Steps } from './syscall-generators.ts'

/** The functions of one process, by their names in node:fs. */
export function wholeFileFunctions(descriptors: ReturnType<typeof descriptorFunctions>) {
  const { open, close, read, write, fsync, fstat, ftruncate, fchown } = descriptors

  /** @param file a path, a descriptor or a handle. Only a path is opened and closed. */
  function* using<Result>(
    file: unknown,
    { flag, mode }: Options,
    use: (fd: number) => Steps<Result>,
  ): Steps<Result> {
    const given: unknown = typeof file === 'number' ? file : Object(file).fd
    if (typeof given === 'number') return yield* use(given)
    const fd = yield* open(file, flag, mode)
    try {
      return yield* use(fd)
    } finally {
      yield* close(fd)
    }
  }

  function readFile(file: unknown, given?: unknown): Steps<Buffer | string> {
    const options = optionsOf(given)
    return using(file, options, function* (fd) {
      const whole = Buffer.alloc((yield* fstat(fd)).size)
      const bytes = whole.subarray(0, yield* read(fd, whole))
      const { encoding } = options
      return encoding && encoding !== 'buffer' ? bytes.toString(encoding) : bytes
    })
  }

  const writer = (usualFlag: string) => (file: unknown, data: unknown, given?: unknown) => {
    const { flag = usualFlag, ...options } = optionsOf(given)
    const bytes = bytesOf(data, options.encoding)
    return using(file, { ...options, flag }, function* (fd): Steps<void> {
      for (let done = 0; done < bytes.length; ) done += yield* write(fd, bytes, done)
      if (options.flush) yield* fsync(fd)
    })
  }

  return {
    readFile,
    writeFile: writer('w'),
    appendFile: writer('a'),
    truncate: (path: unknown, bytes?: number) =>
      using(path, { flag: 'r+' }, (fd) => ftruncate(fd, bytes)),
    chown: (path: unknown, uid: number, gid: number) =>
      using(path, {}, (fd) => fchown(fd, uid, gid)),
    *copyFile(from: unknown, to: unknown, how = 0): Steps<void> {
      const source = yield* call('stat', pathOf(from))
      if (source.isDirectory()) throw new DiskError('EISDIR')
      const flag = how & constants.COPYFILE_EXCL ? 'wx' : 'w'
      yield* writer(flag)(to, yield* readFile(from), { mode: source.mode })
    },
  }
}

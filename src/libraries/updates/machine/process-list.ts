// Lists the processes of this machine and the files that they use, from /proc. Without /proc, the
// list is empty.

import { type Disk, forEachAtOnce, type ProcessStat, parseProcessStat } from '../../kit.ts'

/** Another process. */
export interface Program {
  /** Unique, even across reboots: boot id, pid and start time. */
  readonly id: string
  readonly pid: string
  /** Whether it is the parent of this process, or a more distant ancestor. */
  readonly isAncestor: boolean
  /** Its command line. */
  readonly words: readonly string[]
  /** Its working folder, its executable and its open files, as real paths. */
  readonly paths: readonly string[]
  /**
   * Its arguments, resolved as absolute paths. Needed because Node.js and Python do not keep their
   * script open.
   */
  readonly arguments: readonly string[]
}

/** All processes but this one. */
export async function listPrograms(disk: Disk): Promise<Program[]> {
  // Ignore all errors, because a process can end at any moment, and the files of other users'
  // processes are hidden.
  const read = (path: string): Promise<string> => disk.readFile(path, 'utf8').catch(() => '')
  const follow = (path: string): Promise<string> => disk.readlink(path).catch(() => '')
  const list = (path: string): Promise<string[]> => disk.readdir(path).catch(() => [])

  const pids = (await list('/proc')).filter((name) => /^\d+$/.test(name))
  if (pids.length === 0) return []

  const own = await follow('/proc/self')
  const boot = await read('/proc/sys/kernel/random/boot_id')
  const statOf = async (pid: string): Promise<ProcessStat | undefined> =>
    parseProcessStat(await read(`/proc/${pid}/stat`))
  const ancestors = new Set([own])
  for (const pid of ancestors) ancestors.add(String((await statOf(pid))?.parent ?? own))

  const programs: Program[] = []
  await forEachAtOnce(pids, async (pid) => {
    const folder = `/proc/${pid}`
    const line = await read(`${folder}/cmdline`)
    // Skip this process, and those with an empty command line: kernel threads and processes that
    // have ended.
    if (pid === own || line === '') return

    const id = `${boot.trim()} ${pid} ${(await statOf(pid))?.startTicks}`
    const cwd = await follow(`${folder}/cwd`)
    const paths = [cwd, await follow(`${folder}/exe`)]
    for (const fd of await list(`${folder}/fd`)) paths.push(await follow(`${folder}/fd/${fd}`))
    const resolved = line.split('\0').map((word) => disk.path.resolve('/', cwd, word))
    // Split a single argument at spaces, because that is how a program that has set its title
    // appears.
    const words = line.split(/\0[^\0]/.test(line) ? '\0' : /[ \0]/).filter(Boolean)
    programs.push({ id, pid, isAncestor: ancestors.has(pid), words, paths, arguments: resolved })
  })

  return programs
}

/** Whether any of `paths` is `folder` or lies below it. */
export function leadsInto(paths: readonly string[], folder: string): boolean {
  return paths.some((path) => path === folder || path.startsWith(`${folder}/`))
}

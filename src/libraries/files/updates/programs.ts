// Which files the processes of this machine use, as far as /proc shows it to this user. Other systems show nothing.

import { type Disk, forEachAtOnce } from '../../kit.ts'

/** The field of /proc/PID/stat with the start of the process, counted from the one after its name. */
const START_FIELD = 19

/** Another process. */
export interface Program {
  /** No other process has it, also after a restart of the machine. */
  readonly id: string
  /** Its working folder, its executable and its open files, without links. */
  readonly paths: readonly string[]
  /** Its arguments as absolute paths. Node.js and Python do not keep their script open. */
  readonly arguments: readonly string[]
}

/** All processes but this one. */
export async function listPrograms(disk: Disk): Promise<Program[]> {
  // Processes end at any moment, and those of other users hide their files.
  const read = (path: string): Promise<string> => disk.readFile(path, 'utf8').catch(() => '')
  const follow = (path: string): Promise<string> => disk.readlink(path).catch(() => '')
  const list = (path: string): Promise<string[]> => disk.readdir(path).catch(() => [])
  const pids = (await list('/proc')).filter((name) => /^\d+$/.test(name))
  if (pids.length === 0) return []
  const [own, boot] = [await follow('/proc/self'), await read('/proc/sys/kernel/random/boot_id')]
  const programs: Program[] = []
  await forEachAtOnce(pids, async (pid) => {
    const folder = `/proc/${pid}`
    const words = await read(`${folder}/cmdline`)
    // Threads of the kernel and processes that have ended have no arguments.
    if (pid === own || words === '') return
    const stat = await read(`${folder}/stat`)
    const start = stat.slice(stat.lastIndexOf(')') + 2).split(' ')[START_FIELD]
    const cwd = await follow(`${folder}/cwd`)
    const paths = [cwd, await follow(`${folder}/exe`)]
    for (const fd of await list(`${folder}/fd`)) paths.push(await follow(`${folder}/fd/${fd}`))
    const resolved = words.split('\0').map((word) => disk.path.resolve('/', cwd, word))
    programs.push({ id: `${boot.trim()} ${pid} ${start}`, paths, arguments: resolved })
  })
  return programs
}

/** Whether one of some paths is this one, or lies below it. */
export function leadsInto(paths: readonly string[], folder: string): boolean {
  return paths.some((path) => path === folder || path.startsWith(`${folder}/`))
}

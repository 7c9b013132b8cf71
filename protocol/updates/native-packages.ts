// The platform of a native addon, and the names of the packages that a machine builds itself.
// Spec: facts.md.

/** What an addon is compiled for. */
export interface Platform {
  /** As in `process.platform`. */
  readonly system: string
  /** As in `process.arch`. */
  readonly processor: string
  /** As in `process.versions.modules`. Absent if any Node.js will do. */
  readonly abi?: string | undefined
  /** As in `process.versions.node`. Only a machine has it. */
  readonly node?: string | undefined
}

/** A package of a version that a machine replaces with its own build, if it has one. */
export interface NativePackage {
  /** The name and the version, such as `epoll@4.0.2`. */
  readonly id: string
  /** Its folder in the version, such as `node_modules/epoll`. */
  readonly path: string
  /** The folders with the addons that a build makes needless. Absent if it needs a build. */
  readonly replaces?: readonly string[] | undefined
}

/** The suffix of a name such as `@img/sharp-linux-arm64`, a package that only carries binaries. */
export const PLATFORM_ENDING = /[-/](?:linux|darwin|win32|android|freebsd).*/
/** How much of an addon platformOf() needs. */
export const HEAD_BYTES = 1_024

const NAME = String.raw`(?:@[\w~-][\w.~-]*/)?[\w~-][\w.~-]*`
const ID = new RegExp(String.raw`^${NAME}@\d[\w.+-]*$`)
const PATH = new RegExp(`^node_modules/${NAME}(?:/node_modules/${NAME})*$`)
const ELF = new Map([
  [3, 'ia32'],
  [21, 'ppc64'],
  [22, 's390x'],
  [40, 'arm'],
  [62, 'x64'],
  [183, 'arm64'],
  [243, 'riscv64'],
  [258, 'loong64'],
])
const MACH = new Map([
  [0x1000007, 'x64'],
  [0x100000c, 'arm64'],
])
const PE = new Map([
  [0x14c, 'ia32'],
  [0x8664, 'x64'],
  [0xaa64, 'arm64'],
])

/**
 * The platform in a binary's header. All ELF files count as `linux`.
 * @returns undefined for an unknown format, which is accepted.
 */
export function platformOf(start: Uint8Array): Platform | undefined {
  const head = new Uint8Array(HEAD_BYTES)
  head.set(start)
  const view = new DataView(head.buffer)
  const known = (system: string, processor: string | undefined): Platform | undefined =>
    processor === undefined ? undefined : { system, processor }
  const magic = view.getUint32(0)
  if (magic === 0x7f454c46) return known('linux', ELF.get(view.getUint16(18, head[5] !== 2)))
  if (magic === 0xcffaedfe) return known('darwin', MACH.get(view.getUint32(4, true)))
  if (magic === 0xcafebabe) return known('darwin', 'universal')
  const peAt = view.getUint32(60, true)
  const isPe = view.getUint16(0) === 0x4d5a && peAt + 6 <= HEAD_BYTES
  return isPe ? known('win32', PE.get(view.getUint16(peAt + 4, true))) : undefined
}

/** Whether a machine can load an addon. */
export function runsOn(addon: Platform, machine: Platform): boolean {
  const system = ['darwin', 'win32'].includes(machine.system) ? machine.system : 'linux'
  return (
    addon.system === system &&
    [machine.processor, 'universal'].includes(addon.processor) &&
    [machine.abi, undefined].includes(addon.abi)
  )
}

/** The name in an id such as `@scope/name@1.0.0`. */
export function packageNameOf(id: string): string {
  return id.slice(0, id.lastIndexOf('@'))
}

export function isPlatform(value: unknown): boolean {
  const { system, processor, abi = '' } = Object(value)
  return [system, processor, abi].every((one) => typeof one === 'string')
}

/** Machines make a link from the path to the id, so neither may leave its folder (facts.md 3.1). */
export function isNativePackage(value: unknown): boolean {
  const { id, path, replaces = [] } = Object(value)
  if (!Array.isArray(replaces)) return false
  const areStrings = [id, path, ...replaces].every((one) => typeof one === 'string')
  return areStrings && ID.test(id) && PATH.test(path)
}

// Reads a stack, and tells the frames of a program from those of Lyre and Node.js.

const OWN_NAMES = ['protocol', 'src', 'sim', 'web', 'cli', 'dist']
/** The code of Node.js and Bun, and the package that runs the subcommands of `lyre`. */
const OF_PLATFORM = /^(?:node|native):|[/\\]node_modules[/\\]commander[/\\]/
let ownFolders: readonly string[] | undefined

export function framesOf(stack: unknown): string[] {
  if (typeof stack !== 'string') return []
  return stack.split('\n').filter((line) => /^\s+at /.test(line))
}

/** The file, line and column of a frame. */
export function placeOf(frame: string): string {
  const [, place = ''] = /\((.*)\)$/.exec(frame) ?? /at (?:async )?(.*)$/.exec(frame) ?? []
  return place.replace(/^file:\/\/(\/(?=[A-Za-z]:))?/, '')
}

/** Always false if a bundler has put Lyre into one file with the program. */
export function isOfLyre(frame: string): boolean {
  ownFolders ??= findOwnFolders()
  const place = placeOf(frame).replaceAll('\\', '/')
  return ownFolders.some((folder) => place.startsWith(folder))
}

/** Whether a frame is code of the program, or of one of its other packages. */
export function isOfUser(frame: string): boolean {
  const place = placeOf(frame)
  return /:\d+:\d+$/.test(place) && !OF_PLATFORM.test(place) && !isOfLyre(frame)
}

/** The innermost place in the program's own files, or else in its packages. */
export function userPlaceOf(stack: unknown): string | undefined {
  const frames = framesOf(stack).filter(isOfUser)
  const frame = frames.find((one) => !one.includes('node_modules')) ?? frames[0]
  return frame && placeOf(frame)
}

/** Goes by the path of this file, which is a source or a chunk of the build. */
function findOwnFolders(): readonly string[] {
  const path = placeOf(framesOf(new Error().stack)[0] ?? '').replaceAll('\\', '/')
  const [, root] = /^(.*\/)(?:src\/base\/stack-frames|dist\/src\/src-)[^/]+$/.exec(path) ?? []
  return root === undefined ? [] : OWN_NAMES.map((name) => `${root}${name}/`)
}

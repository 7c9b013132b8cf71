// Decides which files a node loads when it starts, because Node.js pays for each file and for each
// byte. Left alone, Rollup would cut a node into dozens of files, because each subcommand uses
// other modules.

import { posix, resolve, sep } from 'node:path'

const ENTRY = 'src/index.ts'
/** What the smallest program needs. */
const CREATE = 'src/create.ts'

/**
 * Sockets, their CURVE and `lyre --help` must not load a node. So the modules that they share with
 * it have chunks of their own.
 */
const WITHOUT_NODE = {
  shared: ['src/libraries/zeromq/index.ts'],
  common: ['protocol/security/curve.ts', 'cli/main.ts'],
}

/**
 * The parts that a program asks for by an option. Each is loaded when a node is created or started,
 * with all that only it imports. A running node loads none, because the files of Lyre may have been
 * replaced since the start.
 */
const ON_DEMAND = {
  state: ['src/node/state/state-folder.ts', 'src/node/log/unsent-records.ts'],
  discovery: [
    'src/node/discovery/gossip-discovery.ts',
    'src/node/discovery/mdns-discovery.ts',
    'src/node/discovery/scan-discovery.ts',
    'src/node/discovery/seed-discovery.ts',
  ],
  devices: [
    'src/node/devices/own-device.ts',
    'src/node/devices/list-editor.ts',
    'src/node/devices/device-problems.ts',
    'src/node/devices/list-saver.ts',
    'src/node/devices/list-spreader.ts',
  ],
  // It loads its cryptography on first use anyway.
  pairing: ['src/node/pairing/pairing.ts'],
}
const CLASS_NAME = /^[A-Z][a-z]/

/**
 * Puts the modules of the main entry into a few chunks, and requires those of `ON_DEMAND` on first
 * use.
 */
export function nodeChunks() {
  let parts
  const isOnDemand = ({ moduleIds }) => Object.hasOwn(ON_DEMAND, parts.get(moduleIds[0]))
  const isOfNode = ({ moduleIds }) => parts.get(moduleIds[0]) === 'node'

  return {
    name: 'node-chunks',
    buildEnd(error) {
      if (error === undefined) parts = partsOf(this)
    },
    outputOptions: (options) => ({
      ...options,
      // They lie beside the entry, because Node.js resolves a path once for each folder that
      // requires it.
      manualChunks: (id) => (parts.has(id) ? chunkOf(id, parts.get(id)) : undefined),
      onlyExplicitManualChunks: true,
    }),
    // A part imports from the node that loads it. That is no cycle at run time, because the node
    // has been loaded by then.
    onLog: (_, { code }) => code !== 'CIRCULAR_CHUNK',
    generateBundle(_, bundle) {
      const source = forBundlers(bundle['src/index.js'])
      this.emitFile({ type: 'asset', fileName: 'src/index.bundler.mjs', source })
    },
    renderChunk(code, chunk, _, { chunks }) {
      const isEntry = chunk.facadeModuleId === resolve(ENTRY)
      if (!isOfNode(chunk) && !isEntry) return null

      const defer = (line, name, call, path) => {
        const file = posix.join(chunk.fileName, '..', path)
        if (!isOnDemand(chunks[file])) return line

        // A node creates its parts when it starts, but could read a constant or call a function at
        // any time.
        const other = chunk.importedBindings[file].find((each) => !CLASS_NAME.test(each))
        if (isOfNode(chunk) && other !== undefined) {
          this.error(
            `A node may import only classes from ON_DEMAND. Move ${other} to another file.`,
          )
        }
        return `let ${name} = new Proxy({}, { get: (_, key) => (${name} = ${call})[key] });`
      }

      const requires = /^const ([\w$]+) = (require\('(\.[^']+)'\));$/gm
      const deferred = code.replaceAll(requires, defer)
      return isEntry ? deferred : withExportsAtOnce(deferred)
    },
  }
}

/**
 * Exports one object, because V8 copies the list of an object's properties again and again while
 * hundreds are added. No other chunk sees the former object, because a node loads its parts later.
 */
function withExportsAtOnce(code) {
  const assignments = /^exports\.([\w$]+) = ([\w$]+);$\n?/gm
  const constants = [...code.matchAll(assignments)].map(([, name, local]) =>
    name === local ? name : `${name}: ${local}`,
  )
  const rest = code.replaceAll(assignments, '')
  // The code uses variables that change through `exports`.
  const variables = [...rest.matchAll(/^exports\.([\w$]+) = /gm)].map(
    ([, name]) => `${name}: exports.${name}`,
  )
  return `${rest}exports = module.exports = {\n  ${[...constants, ...variables].join(',\n  ')}\n};`
}

/**
 * The main entry for bundlers, which take a CommonJS file whole or not at all. It hands on each
 * export from the file that defines it, so the bundle of a sensor has no pairing and no collector.
 */
function forBundlers({ code, exports }) {
  const lines = exports.map((name) => {
    const [, owner, inner] =
      RegExp(`^exports\\.${name} = ([\\w$]+)\\.([\\w$]+);$`, 'm').exec(code) ?? []
    const [, path] = RegExp(`^const ${owner} = require\\('(.+)'\\);$`, 'm').exec(code) ?? []
    return path === undefined
      ? `export { ${name} } from './index.js'\n`
      : `export { ${inner} as ${name} } from '${path}'\n`
  })
  return lines.join('')
}

/**
 * `lyre/protocol` must not load the layers above it, so each part that it may import has a chunk
 * for each layer.
 */
function chunkOf(id, part) {
  const isOfProtocol = part !== 'extras' && id.startsWith(resolve('protocol') + sep)
  return `src/${isOfProtocol ? 'protocol' : 'src'}-${part}`
}

/**
 * Gives each module of the main entry to the first part that imports it. So a part needs only
 * earlier ones.
 */
function partsOf(context) {
  const left = importsOf(context, [ENTRY], [])
  const parts = new Map()
  const take = (part, ids) => {
    for (const id of ids) if (left.delete(id)) parts.set(id, part)
  }

  left.delete(resolve(ENTRY))
  const roots = Object.values(ON_DEMAND).flat()
  for (const [part, paths] of Object.entries(WITHOUT_NODE))
    take(part, importsOf(context, paths, []))

  // What only the entry imports gets one file, which bundlers can leave out. The rest would need
  // further files at each start.
  const otherEntries = [...context.getModuleIds()].filter((id) => {
    const { isEntry, dynamicImporters } = context.getModuleInfo(id)
    return id.endsWith('.ts') && id !== resolve(ENTRY) && (isEntry || dynamicImporters.length > 0)
  })
  const ofOthers = importsOf(context, [CREATE, ...otherEntries, ...roots], [ENTRY])
  take(
    'node',
    [...importsOf(context, [ENTRY], roots)].filter((id) => ofOthers.has(id)),
  )

  for (const [part, paths] of Object.entries(ON_DEMAND)) {
    take(part, importsOf(context, paths, roots))
  }

  // The entry itself stays small: an import makes Node.js scan it for exports, and a long scan
  // starts V8's optimizer, which costs 7 MiB.
  take('extras', [...left])
  return parts
}

/** These modules and all that they import, directly or not, without passing one of `stops`. */
function importsOf(context, paths, stops) {
  const stopIds = stops.map((path) => resolve(path))
  const found = new Set(paths.map((path) => resolve(path)))
  for (const importer of found) {
    const info = context.getModuleInfo(importer) ?? context.error(`${importer} is not in the build`)
    for (const id of info.importedIds) {
      if (!stopIds.includes(id) && !context.getModuleInfo(id).isExternal) found.add(id)
    }
  }
  return found
}

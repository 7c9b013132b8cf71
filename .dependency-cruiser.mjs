// Who may import whom. `npm run check` holds the sources to it, also their imports of types.

/**
 * A folder imports only the folders to its left. Folders that a comma joins do not import each
 * other, and those that a plus joins do. A new folder needs its place here.
 */
const ORDER = {
  '': 'protocol < src < sim < web < cli < test < tools',
  'protocol/':
    'base < zre < zmtp, channels, chat, descriptions, feeds, files, leaders, links, log, services, status < devices, updates < mqtt, security, peers, sockets < discovery, values < jobs, maps < index.ts',
  'protocol/peers/':
    'peer < effects.ts, elections.ts, members.ts, pending-connections.ts < delivery, liveness < dialling < groups.ts, options.ts < peer-machine-state.ts < sending < rules < last-deliveries.ts, sync < harmony.ts',
  'src/':
    'errors.ts + base + host < node < libraries < crash-after-stop.ts, saved-key-file.ts < create.ts < index.ts < formats, json-lines, project, visitors < fleet, log-store < pipe',
  'src/fleet/': 'common < plan < survey < verdict < systemd < installer < laptop, updater < deploy',
  'src/host/': 'close-reasons.ts, host.ts + socket-host.ts < saving < disk < system',
  'src/node/':
    'node-addresses.ts, node-timer.ts, sleep-watch.ts, warnings < events < node-part.ts < advice, security < transport < discovery < run < channels, loops < descriptions, lists, log, values < diagnostics + health + metrics + status + tracing < options, public-node.ts, state < devices < siblings, wiring < driver.ts < burst-error.ts, reunion.ts, wait-turns.ts < burst-guard.ts, congestion.ts, content-copies.ts, dispatcher.ts < sender.ts < node-core.ts < starting, stopping, sync-waits.ts < node-assembly.ts < node-internals.ts < sibling-creation.ts < lyre.ts < collector, pairing, prometheus, typed',
  'sim/':
    'world < assertions.ts + devices.ts + simulation-loop.ts + node-creator.ts + options.ts + simulation.ts < checker < runs < scenarios < sweeps < index.ts',
  'web/': 'shared < client, server < page',
  'cli/': 'terminal < shared < subcommands < program.ts < main.ts',
  'cli/subcommands/':
    'device-list, doctor, feed, files, init, keys, leader, log, method-signatures.ts, pipe, trace, web.ts < chat, dev, map, sim < demo, devices < install, status < programs < deploy, (?!method-signatures|web)*.ts',
}

const LIBRARY_ENTRIES = 'src/libraries/*/index.ts'
/** The API of the package `zeromq`, above the sockets. */
const ZEROMQ = 'src/libraries/zeromq/*.ts src/libraries/zeromq/v5-compat/'
const SOCKETS = 'src/libraries/zeromq/sockets/'
/** Updates build on the inner parts of `files/`, whose entry exports both. */
const UPDATES = 'src/libraries/updates/'
const FILES_ENTRY = 'src/libraries/files/index.ts'
/**
 * All libraries except `devices`, which needs more of a node than the kit has, and `zeromq`, which
 * needs no node.
 */
const WITH_KIT = 'src/libraries/(?!devices/|zeromq/)'
/** The engines of subcommands. They know neither flags nor the terminal. */
const ENGINES = 'src/fleet/ src/log-store/ src/pipe/'
/** These give a node the real machine, or need Node.js. */
const REAL = `src/index.ts src/create.ts src/crash-after-stop.ts src/saved-key-file.ts src/host/system/ src/formats/ src/json-lines/ src/visitors/ ${ENGINES} ${ZEROMQ} ${LIBRARY_ENTRIES}`

/**
 * Gives the entries to programs that are files, with a simulated machine in place of the real one
 * (docs/adr/0029).
 */
const PROGRAM_ENTRIES = 'sim/scenarios/files/lyre-entry-points.ts'

/** Judges simulated machines by the table of the fleet's verdicts, which does no I/O. */
const HEALTH_CHECKS = 'sim/scenarios/project/health-checks.ts'

/** The options of a node with their flags and variables. */
const TEXT_OPTIONS = 'src/node/options/flag-options.ts'

/** The one internal entry of a node, for a command that runs the node of another program. */
const NODE_INTERNALS = 'src/node/node-internals.ts'

/** Reads a JSON Schema, so that the command shows the same fields as the dashboard. */
const FIELDS = 'protocol/descriptions/fields.ts'

/** Turns a typed shout into text, so that the command shows it as the dashboard does. */
const SHOUTS = 'protocol/services/exact-shouts.ts'

/** Small helpers that know nothing of nodes, so the command hides no gap in the API with them. */
const HELPERS =
  'protocol/base/short-lists.ts protocol/base/plain-data.ts src/base/bounded-cache.ts src/base/durations.ts src/base/process-stat.ts src/base/sizes.ts src/base/sort-order.ts src/base/text-encoding.ts src/base/times.ts src/base/version.ts src/base/warn.ts src/base/wording.ts src/base/nearest-name.ts src/base/peer-words.ts'

/** What the command and the fleet code need of nodes, and users do not. */
const UNEXPORTED =
  'protocol/status/shared-causes.ts src/libraries/devices/has-devices.ts src/libraries/feeds/hand-over.ts src/saved-key-file.ts'

/** The project file, lines of JSON, formats of downloads and visitors: no part of the API. */
const SHARED = 'src/project/ src/json-lines/ src/formats/ src/visitors/'

/** Of Lyre, these folders import only their own files and what is listed. */
const IMPORTS_ONLY = {
  'src/host/system/':
    'src/host/*.ts src/errors.ts src/base/process-stat.ts src/base/wording.ts src/host/disk/',
  // A program that imports only sockets loads no node.
  [SOCKETS]:
    'protocol/ src/host/host.ts src/host/socket-host.ts src/base/socket-node.ts src/base/work-observer.ts',
  [ZEROMQ]: `protocol/ src/host/socket-host.ts src/base/socket-node.ts ${SOCKETS} src/host/system/`,
  [UPDATES]: 'protocol/ src/libraries/kit.ts src/libraries/files/',
  [FILES_ENTRY]: `protocol/ src/host/system/ src/libraries/kit.ts src/libraries/files/ ${UPDATES}`,
  'src/project/':
    'protocol/ src/errors.ts src/base/ src/node/options/flag-options.ts src/node/devices/list-editor.ts src/node/security/key-text.ts',
  // The fleet code may use the inside of updates, so that its needs do not become exports.
  'src/fleet/': `protocol/base/ protocol/updates/ protocol/zre/zre.ts src/index.ts ${LIBRARY_ENTRIES} ${UPDATES} src/libraries/files/file-store.ts ${NODE_INTERNALS} src/base/credentials.ts src/base/secret-redaction.ts src/host/system/ ${TEXT_OPTIONS} ${HELPERS} ${UNEXPORTED} ${SHARED}`,
  'src/json-lines/': `protocol/base/ src/base/nearest-name.ts src/base/text-encoding.ts src/index.ts ${LIBRARY_ENTRIES} ${UNEXPORTED}`,
  'src/log-store/': `src/index.ts src/json-lines/ src/base/disk-reserve.ts src/base/disk-helpers.ts protocol/base/json-size.ts ${HELPERS}`,
  'src/pipe/': `src/index.ts src/node/log/foreign-levels.ts src/node/log/stream-backpressure.ts ${LIBRARY_ENTRIES} src/json-lines/ src/visitors/ ${FIELDS} ${HELPERS} ${UNEXPORTED}`,
  'sim/world/disk/': 'protocol/ src/host/host.ts src/errors.ts src/base/ src/host/disk/ sim/world/',
  'sim/world/wifi/': 'src/errors.ts src/base/copy-options.ts sim/world/',
  [PROGRAM_ENTRIES]: `protocol/index.ts src/index.ts ${LIBRARY_ENTRIES} ${ZEROMQ} src/host/system/signal-handling.ts src/host/host.ts src/base/ src/node/*.ts src/node/collector/ src/node/events/ src/node/options/ src/node/pairing/ src/node/security/ sim/scenarios/files/`,
  [HEALTH_CHECKS]:
    'protocol/ src/fleet/verdict/table.ts src/fleet/verdict/problem-kinds.ts sim/scenarios/',
  // What the command cannot do through the entries is a gap in the API.
  'cli/': `src/index.ts protocol/base/addresses.ts protocol/base/endpoints.ts protocol/feeds/storage.ts ${NODE_INTERNALS} ${LIBRARY_ENTRIES} ${TEXT_OPTIONS} ${FIELDS} ${SHOUTS} ${HELPERS} ${SHARED} ${UNEXPORTED} ${ENGINES} protocol/chat/ protocol/log/log.ts src/node/diagnostics/findings.ts sim/index.ts sim/checker/findings.ts sim/runs/ sim/sweeps/ web/server/index.ts dist/web/built.js`,
  'cli/shared/': `src/index.ts src/saved-key-file.ts ${TEXT_OPTIONS} ${SHOUTS} ${HELPERS} ${SHARED} cli/terminal/`,
  'cli/terminal/': `src/index.ts ${HELPERS} src/json-lines/`,
  'test/protocol/': 'protocol/ test/',
}

/** These folders import nothing of what is listed. */
const IMPORTS_NONE = {
  'sim/': REAL,
  'cli/subcommands/chat/': 'src/fleet/',
  'web/shared/ web/client/ web/page/': `${REAL} sim/ web/server/`,
}

/** Apart from tests and tools, only the listed folders import these files. */
const IMPORTED_ONLY_BY = {
  'protocol/index.ts': 'sim/ web/',
  'src/host/disk/': 'src/host/system/ sim/',
  [SOCKETS]: `${ZEROMQ} sim/`,
  'src/host/system/': `src/index.ts src/create.ts src/crash-after-stop.ts src/saved-key-file.ts ${ZEROMQ} ${LIBRARY_ENTRIES} web/server/ src/fleet/common/versions.ts src/fleet/laptop/secret-record.ts ${PROGRAM_ENTRIES}`,
}

/**
 * The packages that a folder may import. Other folders of the source import none. docs/adr/0001 has
 * the reasons.
 */
const PACKAGES = {
  'src/base/text-encoding.ts': '@exodus/bytes',
  'src/host/system/': 'node:* multicast-dns @noble/ciphers',
  'src/node/channels/ src/node/collector/ src/node/events/ src/node/log/ src/node/pairing/ src/node/status/ src/node/typed/':
    'eventemitter3',
  'src/node/*.ts': 'eventemitter3',
  'src/node/siblings/ src/node/wiring/': 'uuid',
  [WITH_KIT]: 'eventemitter3 ignore mqtt yjs y-protocols @automerge/automerge-repo',
  [`src/json-lines/ ${ENGINES} ${ZEROMQ}`]: 'node:*',
  'src/formats/': 'node:* fflate',
  'src/project/': 'node:* dotenv ignore jsonc-parser semver yaml',
  'sim/world/async-store.ts sim/world/digest.ts sim/world/event-loop-turn.ts sim/world/standstill.ts':
    'node:*',
  'sim/scenarios/ sim/sweeps/': 'node:* acorn esbuild',
  'web/server/': 'node:* mrmime uqr',
  'web/shared/ web/client/ web/page/': 'eventemitter3 preact d3-force uplot',
  'cli/terminal/': 'node:* get-east-asian-width',
  'cli/shared/': 'node:* commander prom-client @prometheus-io/client',
  'cli/subcommands/ cli/program.ts cli/main.ts': 'node:* commander',
  'examples/': 'node:* yjs zod',
}

const SOURCE = 'protocol/ src/ sim/ web/ cli/'
const OURS = `${SOURCE} test/ tools/ examples/ dist/`

/** Turns paths between spaces into patterns. A `*` stands for one name. */
const paths = (list) =>
  list.split(' ').map((path) => `^${path.replaceAll('.', '\\.').replaceAll('*', '[^/]+')}`)
const forbid = (name, from, to) => ({ name, severity: 'error', from, to })

function orderRules([parent, line]) {
  const place = (names) => names.map((name) => parent + name + (name.includes('.') ? '' : '/'))
  const levels = line
    .split(' < ')
    .map((level) => level.split(', ').map((group) => place(group.split(' + ')).join(' ')))
  const rules = levels.flatMap((level, index) =>
    level.map((group) =>
      forbid(
        `${group} imports only what is left of it in ORDER`,
        { path: paths(group) },
        { path: paths(levels.slice(index).flat().join(' ')), pathNot: paths(group) },
      ),
    ),
  )
  if (parent === '') return rules
  const unplaced = { path: paths(parent), pathNot: paths(levels.flat().join(' ')) }
  return [...rules, forbid(`each folder of ${parent} needs a place in ORDER`, {}, unplaced)]
}

function packageRules([folders, list]) {
  const names = list.split(' ')
  const from = { path: paths(folders) }
  const allowed = names.map((name) => `node_modules/(@types/)?${name}/`)
  const name = `${folders} imports only its PACKAGES`
  return [
    forbid(name, from, { path: 'node_modules/', pathNot: allowed }),
    ...(names.includes('node:*') ? [] : [forbid(name, from, { dependencyTypes: ['core'] })]),
  ]
}

const withoutPackages = { path: paths(SOURCE), pathNot: paths(Object.keys(PACKAGES).join(' ')) }

// biome-ignore lint/style/noDefaultExport: dependency-cruiser reads it.
export default {
  forbidden: [
    ...Object.entries(ORDER).flatMap(orderRules),
    ...Object.entries(IMPORTS_ONLY).map(([folder, list]) =>
      forbid(
        `${folder} imports only ${list}`,
        { path: paths(folder) },
        { path: paths(OURS), pathNot: paths(`${folder} ${list}`) },
      ),
    ),
    ...Object.entries(IMPORTS_NONE).map(([folders, list]) =>
      forbid(
        `${folders} imports none of ${list}`,
        { path: paths(folders), pathNot: paths(`${PROGRAM_ENTRIES} ${HEALTH_CHECKS}`) },
        { path: paths(list) },
      ),
    ),
    ...Object.entries(IMPORTED_ONLY_BY).map(([files, list]) =>
      forbid(
        `only ${list} may import ${files}`,
        { path: paths(SOURCE), pathNot: paths(`${files} ${list}`) },
        { path: paths(files) },
      ),
    ),
    forbid(
      'a library imports the node through kit.ts',
      { path: paths(`${WITH_KIT}*/`) },
      {
        path: paths('src/'),
        pathNot: paths('src/libraries/kit.ts src/libraries/*/ src/host/system/'),
      },
    ),
    forbid(
      'a library imports only the entry of another one',
      { path: '^src/libraries/([^/]+)/', pathNot: paths(`${UPDATES} ${FILES_ENTRY}`) },
      {
        path: paths('src/libraries/*/'),
        pathNot: ['^src/libraries/$1/', ...paths(LIBRARY_ENTRIES)],
      },
    ),
    forbid(
      'the kit imports no library',
      { path: paths('src/libraries/'), pathNot: paths('src/libraries/*/') },
      { path: paths('src/libraries/*/') },
    ),
    ...Object.entries(PACKAGES).flatMap(packageRules),
    forbid('this folder has no PACKAGES', withoutPackages, { path: 'node_modules/' }),
    forbid('this folder has no PACKAGES', withoutPackages, { dependencyTypes: ['core'] }),
    forbid(
      'the source imports no example and no build',
      { path: paths(SOURCE) },
      { path: paths('examples/ dist/'), pathNot: paths('dist/web/built.js') },
    ),
    forbid(
      "an example imports 'lyre', as its reader will",
      { path: paths('examples/') },
      { path: paths(OURS), pathNot: paths('examples/'), dependencyTypesNot: ['aliased-tsconfig'] },
    ),
    forbid(
      'a plan does no I/O',
      { path: paths('src/fleet/plan/') },
      { dependencyTypes: ['core'], pathNot: '^(node:)?(path|crypto)$' },
    ),
    forbid('imports form no circle', { path: paths(SOURCE) }, { circular: true }),
    // No other rule would see such an import.
    forbid(
      'the import leads nowhere',
      { path: paths(`${SOURCE} examples/`) },
      { couldNotResolve: true, pathNot: '^#built$' },
    ),
  ],
  options: {
    tsPreCompilationDeps: true,
    tsConfig: { fileName: 'tsconfig.json' },
    doNotFollow: { path: '(^|/)(node_modules|dist[^/]*)/' },
    enhancedResolveOptions: {
      exportsFields: ['exports'],
      conditionNames: ['import', 'require', 'node', 'default'],
    },
  },
}

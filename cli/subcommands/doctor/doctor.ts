// `lyre doctor`: runs a node for some seconds, examines the machine meanwhile, and reports problems
// with their remedies.

import { sanitize } from '../../../src/base/wording.ts'
import {
  hideSecrets,
  type Lyre,
  type LyreOptions,
  NetworkError,
  type Severity,
  UsageError,
} from '../../../src/index.ts'
import { SEVERITIES } from '../../../src/node/diagnostics/findings.ts'
import { asVisitor } from '../../../src/visitors/visitor-headers.ts'
import {
  type NodeSettings,
  nodeOptions,
  type WaitSettings,
  withJson,
  withName,
  withNetwork,
  withWait,
} from '../../shared/flags.ts'
import { sealingCall } from '../../shared/key-advice.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import type { Subcommand } from '../../shared/subcommand.ts'
import { type Visit, visit } from '../../shared/subcommand-runner.ts'
import { styled } from '../../terminal/control-characters.ts'
import { fill } from '../../terminal/table.ts'
import { colourDepth } from '../../terminal/terminal.ts'
import { findDetours } from './detours.ts'
import { type Diagnosis, type Examined, examine, type StartFailure } from './diagnosis.ts'
import { withIdentity } from './identity.ts'
import {
  gatherFacts,
  hasInterface,
  type Machine,
  portOwnerOf,
  systemMachine,
} from './machine-facts.ts'

/** The flags of `lyre doctor`. */
type DoctorSettings = NodeSettings & WaitSettings

const WAIT_MS = 5_000
const BEACON_PORT = 5_670
/** Shorter timeouts than usual, so that `doctor` detects unreachable peers quickly. */
const SHORT_TIMEOUTS: LyreOptions = {
  evasiveTimeoutMs: 2_000,
  silentTimeoutMs: 2_500,
  lonelyAfterMs: 0,
  awaitInterface: false,
}
/** The interval at which event loop lag is sampled. */
const TICK_MS = 100

/** Declares the flags and the action of `lyre doctor`. */
export function declare(subcommand: Subcommand): void {
  withWait(withName(subcommand), 'how long to listen', { ms: WAIT_MS })
  withNetwork(withJson(subcommand)).addHelpText(
    'after',
    `
It runs a node for a moment and examines interfaces, beacons, hubs, peers,
firewalls, WiFi and limits of the machine. It changes nothing. Give it the same
flags as your node. Run it as root to include the rules of packet filters.

Examples:
  lyre doctor
  lyre doctor --interface wlan0 --mailbox-port 49152-49160
  lyre doctor --gossip-connect tcp://10.0.0.5:5671 --mdns --wait 10s
  lyre doctor --json | jq -r ".findings[].remedy"

Exit codes: 0: no problem, perhaps warnings; 1: a problem; 2: wrong usage.`,
  )
  subcommand.setAction((settings: DoctorSettings, io) => doctor(settings, io))
}

/** Runs `lyre doctor`. The exit code is 1 if it finds a problem; warnings do not affect it. */
export function doctor(
  given: DoctorSettings,
  io: ProcessIo,
  machine: Machine = systemMachine,
): Promise<number> {
  // Do not use the state folder: another node may have it open, and each use counts as a start.
  const { state, remember: _, ...settings } = given
  const { port: beaconPort = BEACON_PORT, mailboxPort: mailboxPorts, wait } = settings

  return visit({ ...settings, options: SHORT_TIMEOUTS }, io, async (visit) => {
    const { lyre, failures } = await open(visit, settings, machine)
    try {
      const facts = gatherFacts(machine)
      const timing = await measureLag(() => (lyre === undefined ? undefined : listen(visit, wait)))
      const node = lyre?.diagnostics()

      const ports = { beaconPort, mailboxPorts }
      const sealing = settings.key && sealingCall(settings.key, io)
      const examined: Examined = {
        node: node && withIdentity(node, state, machine),
        failures,
        sealing,
        facts: await facts,
        detours: await findDetours(machine, node),
        ...ports,
        ...timing,
      }

      const findings = examine(examined).map((one) => ({ ...one, seen: hideSecrets(one.seen) }))
      const problems = findings.filter(({ severity }) => severity === 'problem').length
      const healthy = problems === 0

      visit.printJson({
        reply: 'doctor',
        healthy,
        findings,
        facts: examined.facts,
        diagnostics: node,
      })
      visit.print(reportOf(findings, { waitMs: wait, beaconPort }))
      return healthy ? 0 : 1
    } finally {
      await lyre?.stop()
    }
  })
}

/**
 * Starts the node. If a port or a feature is not available, it retries with a node that does not
 * need it.
 */
async function open(
  { lyre: first, signal, network }: Visit,
  settings: DoctorSettings,
  machine: Machine,
): Promise<{ readonly lyre: Lyre | undefined; readonly failures: readonly StartFailure[] }> {
  const failures: StartFailure[] = []
  let options: LyreOptions | undefined = asVisitor({ ...nodeOptions(settings), ...SHORT_TIMEOUTS })
  let lyre = first

  while (options !== undefined) {
    try {
      await lyre.start({ signal })
      return { lyre, failures }
    } catch (error) {
      if (!(error instanceof NetworkError || error instanceof UsageError)) throw error
      // A wrong --interface is a usage error, as for any other subcommand.
      const wanted = [settings.interface ?? []].flat()
      const isThere = wanted.length === 0 || wanted.some((name) => hasInterface(machine, name))
      if (error instanceof UsageError && !isThere) throw error

      const failure = failureOf(error, options, machine)
      const { port = BEACON_PORT } = settings
      const isTaken =
        failure.what === 'beacon-port' && ['EADDRINUSE', 'EACCES'].includes(failure.code)
      const portOwner = isTaken ? await portOwnerOf(machine, port) : undefined
      failures.push({ ...failure, portOwner })

      options = without(options, failure)
      if (options !== undefined) lyre = network.createLyre({ ...options, isInternal: true })
    }
  }

  return { lyre: undefined, failures }
}

function failureOf(
  error: NetworkError | UsageError,
  { gossipBind }: LyreOptions,
  { platform }: Machine,
): StartFailure {
  const { message, cause, resource } = error
  const code = cause instanceof Error && 'code' in cause ? String(cause.code) : ''
  const about = { message, code }
  if (resource?.type === 'subnet') return { what: 'scan', ...about }
  if (error instanceof UsageError) return { what: 'interface', ...about }
  if (resource?.type === 'interfaces') return { what: 'interfaces', ...about }
  if (resource?.type === 'udp-port') return { what: 'beacon-port', ...about }
  if (resource?.type !== 'tcp-port') return { what: 'other', ...about }

  const { address, port } = resource
  const isHub = gossipBind?.endsWith(`:${port}`) === true
  const host = ANY.get(address) ?? (address.includes(':') ? `[${address}]` : address)
  const isTaken = code === 'EADDRINUSE' || (code === 'EACCES' && platform === 'win32')
  const portOwnerAt = isTaken ? `tcp://${host}:${port}` : undefined
  return { what: isHub ? 'gossip-port' : 'mailbox-port', ...about, portOwnerAt }
}

/** Maps each wildcard address to the loopback address at which such a listener can be reached. */
const ANY: ReadonlyMap<string, string> = new Map([
  ['0.0.0.0', '127.0.0.1'],
  ['::', '[::1]'],
])

/**
 * The node options for a retry without the resource that failed, or undefined if nothing more can
 * be left out. The retry connects to a port that was in use, because the port may belong to the
 * node that the user wants to diagnose.
 */
function without(
  options: LyreOptions,
  { what, portOwnerAt }: Pick<StartFailure, 'what' | 'portOwnerAt'>,
): LyreOptions | undefined {
  const { mailboxPort, gossipBind, ...rest } = options
  switch (what) {
    case 'scan':
      return { ...options, scan: false }
    case 'beacon-port':
      return options.beacon === false ? undefined : { ...options, beacon: false, scan: false }

    case 'mailbox-port':
      if (mailboxPort === undefined) return undefined
      return {
        ...rest,
        ...(gossipBind !== undefined && { gossipBind }),
        // Do not advertise this endpoint: it belongs to the program that is using the port, and
        // peers would confuse our node with it.
        advertise: undefined,
        seeds: [rest.seeds ?? [], portOwnerAt ?? []].flat(),
      }

    case 'gossip-port':
      return {
        ...rest,
        ...(mailboxPort !== undefined && { mailboxPort }),
        gossipConnect: [rest.gossipConnect ?? [], portOwnerAt ?? []].flat(),
      }

    case 'interface':
    case 'interfaces':
    case 'other':
      return undefined
  }
}

/**
 * Waits in short steps, so that time in which the process is stalled and receives nothing does not
 * count as listening.
 */
async function listen({ pause }: Visit, ms: number): Promise<void> {
  for (let leftMs = ms; leftMs > 0; leftMs -= TICK_MS) await pause(Math.min(leftMs, TICK_MS))
}

/**
 * Measures the event loop lag, and the drift between the wall clock and the monotonic clock, while
 * `act` runs.
 */
async function measureLag(
  act: () => Promise<void> | undefined,
): Promise<Pick<Examined, 'lateMs' | 'jumpedMs'>> {
  const began = { wall: Date.now(), now: performance.now() }
  let lateMs = 0
  let dueAt = began.now + TICK_MS
  const timer = setInterval(() => {
    const now = performance.now()
    lateMs = Math.max(lateMs, now - dueAt)
    dueAt = now + TICK_MS
  }, TICK_MS)
  try {
    await act()
  } finally {
    clearInterval(timer)
  }
  const jumpedMs = Date.now() - began.wall - (performance.now() - began.now)
  return { lateMs, jumpedMs }
}

// Formatting the report.

const LABELS: Readonly<Record<Severity, string>> = {
  problem: 'PROBLEM',
  warning: 'WARNING',
  note: 'note',
  ok: 'ok',
}
/** ANSI colour codes: red, yellow, cyan, green. */
const COLOURS: Readonly<Record<Severity, number>> = { problem: 31, warning: 33, note: 36, ok: 32 }
const LABEL_WIDTH = 9

function reportOf(
  findings: readonly Diagnosis[],
  { waitMs, beaconPort }: { readonly waitMs: number; readonly beaconPort: number },
): string {
  const isColoured = colourDepth() > 1
  const lines = findings.flatMap(({ severity, code, seen, why, remedy }) => {
    const label = fill(LABELS[severity], LABEL_WIDTH)
    const painted = isColoured ? styled(label, COLOURS[severity], 39) : label
    const indent = ' '.repeat(LABEL_WIDTH)
    const more = [`why: ${why}`, `do:  ${remedy}`].map((line) => indent + sanitize(line))
    return [`${painted}${sanitize(seen)} [${code}]`, ...(why === '' ? [] : more)]
  })
  const counts = SEVERITIES.map((severity) => {
    const count = findings.filter((found) => found.severity === severity).length
    return `${count} ${severity === 'ok' ? 'ok' : `${severity}${count === 1 ? '' : 's'}`}`
  })
  const head = `Result of ${waitMs / 1_000} s with a node on beacon port ${beaconPort}:`
  return [head, '', ...lines, '', counts.join(', ')].join('\n')
}

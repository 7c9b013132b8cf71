// Checks the health of a machine over the network, as `lyre status` does.

import type { Peer, PeerStatus, Problem } from '../../index.ts'
import type { Installation } from '../../libraries/files/index.ts'
import { addressOf, programsAt } from '../common/program-nodes.ts'
import { isNameless, isVisitor } from '../common/visitor-headers.ts'
import type { OperatorMesh } from './operator.ts'

/** A machine that has just been installed. */
export interface Installed {
  readonly name: string
  readonly addresses: readonly string[]
  /** The other machines of its project. As containers do, they may share an address with it. */
  readonly neighbours?: readonly string[]
  /** The result of programProblemsOf() before the run. They are no fault of this installation. */
  readonly formerProblems?: readonly string[]
  /** How many of its programs are known to start a node. */
  readonly programCount: number
  /** What may hide those nodes. It becomes a fault if one of them is not found. */
  readonly causes: readonly string[]
}

/** How the network sees a machine. */
export interface Health {
  /** The reasons why the machine is unhealthy. */
  readonly faults: readonly string[]
  readonly warnings: readonly string[]
}

/**
 * The problems that even a healthy program reports while its peers on other machines are not
 * installed yet.
 */
const ABOUT_OTHERS = [
  'no-majority',
  'no-leader',
  'round-failed',
  'feed-waiting',
  'map-behind',
  'peer-missing',
  'peer-restarting',
]
const POLL_MS = 200

/** What programs report, such as an unplugged sensor. The reports of updaters are left out. */
export function programProblemsOf(
  all: readonly PeerStatus[],
  updaters: readonly Pick<Installation, 'peer'>[],
): string[] {
  return all
    .filter(({ peer }) => !updaters.some((one) => one.peer.uuid === peer.uuid))
    .flatMap(({ peer, problems }) => problems.map(({ code }) => keyOf(peer, code)))
}

function keyOf({ name }: Peer, code: string): string {
  return `${code} ${name}`
}

/** Waits until the updater and all other nodes of a machine have answered, and have no problem. */
export async function awaitHealth(
  { lyre, network, signal, pause, hints }: OperatorMesh,
  { name, addresses, neighbours = [], formerProblems = [], programCount, causes }: Installed,
  waitMs: number,
): Promise<Health> {
  const watch = lyre.watchStatus()
  const isThere = (peer: Peer): boolean =>
    addresses.includes(addressOf(peer)) && !neighbours.includes(peer.name)
  const lacksProgram = (): boolean => programsAt(lyre.peers(), addresses).length < programCount

  const check = (): Health => {
    const all = watch.list()
    const own = all.filter(({ peer }) => isThere(peer) && !(isVisitor(peer) && isNameless(peer)))
    const twin = all.find(({ peer }) => peer.name === name && !isThere(peer))
    const isFault = ({ severity, code }: Problem, peer: Peer): boolean =>
      severity === 'problem' &&
      !ABOUT_OTHERS.includes(code) &&
      !formerProblems.includes(keyOf(peer, code))
    const describe = (isChosen: typeof isFault): string[] =>
      own.flatMap(({ peer, problems }) =>
        problems
          .filter((one) => isChosen(one, peer))
          .map(({ text, code }) => `${peer.name}: ${text} [${code}]`),
      )

    const faults = [
      ...own
        .filter(({ state }) => state === 'pending')
        .map(({ peer }) => `${peer.name} does not answer`),
      ...describe(isFault),
    ]
    if (twin !== undefined) {
      faults.push(
        `the machine at ${addressOf(twin.peer)} is also called ${name}: choose another name with --as`,
      )
    }
    if (!own.some(({ peer }) => peer.name === name)) {
      faults.push(`this computer does not find ${name} in the network`, ...hints())
    }

    const warnings = describe((problem, peer) => !isFault(problem, peer))
    if (lacksProgram()) faults.push(...causes)
    // Without a cause it is no fault, because a program may start its node only now and then.
    if (lacksProgram() && causes.length === 0) {
      warnings.push(
        `a program runs, but this computer does not find its node: see with lyre output ${name} whether it hangs before startLyre()`,
      )
    }
    return { faults, warnings }
  }

  await lyre.start({ signal })
  const endAt = network.now + waitMs
  await lyre.synced({ signal, timeoutMs: waitMs })
  while ((check().faults.length > 0 || lacksProgram()) && network.now < endAt) await pause(POLL_MS)
  return check()
}

/**
 * A warning if the named machines run different versions. A new machine may fetch the last deploy
 * from machines not yet installed.
 */
export function describeSplit(
  all: readonly Pick<PeerStatus, 'peer' | 'version'>[],
  names: ReadonlySet<string>,
  installations: readonly Pick<Installation, 'peer' | 'content'>[] = [],
): string | undefined {
  // The updater of another application on the same machine has the same name.
  const isOfOtherApp = ({ name, uuid }: Peer): boolean =>
    installations.some(({ peer }) => peer.name === name) &&
    !installations.some(({ peer }) => peer.uuid === uuid)
  const known = all.filter(
    ({ peer, version }) => names.has(peer.name) && version && !isOfOtherApp(peer),
  )
  if (new Set(known.map(({ version }) => version)).size < 2) return undefined

  // Versions whose files differ only in their dates have different ids, but the same content.
  const contents = new Set(
    known.map(({ peer }) => installations.find((one) => one.peer.uuid === peer.uuid)?.content),
  )
  const isCertain = !contents.has(undefined)
  if (isCertain && contents.size === 1) return undefined

  const doubt = isCertain
    ? ''
    : '. Their code may be the same, because the dates of files are part of a version'
  const listed = known.map(({ peer, version }) => `${peer.name} ${version}`).sort()
  return `the machines run different versions (${listed.join(', ')}): send the same one to all with lyre deploy${doubt}`
}

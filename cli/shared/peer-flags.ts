// The flag --peer, and the peers that its value stands for.

import type { Command } from 'commander'
import { peersOf } from '../../json/commands.ts'
import { type Lyre, type Peer, TimeoutError, UsageError } from '../../src/index.ts'
import { clean } from '../terminal/controls.ts'
import { parseText } from './flags.ts'
import { describeMissing } from './missing.ts'
import { comparePeers, sorted } from './order.ts'
import { stableIdOf } from './presence.ts'
import { createFlag, repeated } from './subcommand.ts'
import type { Visit } from './visit.ts'
import { isTab } from './visitors.ts'
import { hintsOf, listNames } from './words.ts'

/** The flag of a subcommand that lists things of peers. */
export interface PeerFilterSettings {
  readonly peer?: readonly string[]
}

interface PeerFlagOptions {
  /** Another flag with the same meaning, such as `--to <peer>`. */
  readonly alias?: string
  /** The words before the name in the variables, if they are not the subcommand. */
  readonly prefix?: readonly string[]
}

/** The first digits of a uuid, alone or as chat and watch show them: `bob#4f1c2a`. */
const SHORT_UUID = /^(?:(.*)#)?([0-9a-f]{6,32})$/s
const UNPROVED = 'is a stable id, which any device can claim: use the name of the peer'

/** Adds --peer, for one peer. */
export function withPeer(
  subcommand: Command,
  what: string,
  options: PeerFlagOptions = {},
): Command {
  subcommand.addOption(createFlag('--peer <peer>', what, options.prefix).argParser(parseText))
  return withAlias(subcommand, parseText, options)
}

/** Adds --peer, which narrows a list. @param what the part of the list that stays: `values of`. */
export function withPeerFilter(
  subcommand: Command,
  what: string,
  options: PeerFlagOptions = {},
): Command {
  const text = `only ${what} the peer with this name or uuid; can be given several times`
  const parsePeers = repeated(parseText)
  subcommand.addOption(createFlag('--peer <peer>', text, options.prefix).argParser(parsePeers))
  return withAlias(subcommand, parsePeers, options)
}

/** The subcommand reads `peer`, whichever flag was given. The alias keeps its value only if it counts. */
function withAlias(
  subcommand: Command,
  parse: (text: string) => unknown,
  { alias, prefix }: PeerFlagOptions,
): Command {
  if (alias === undefined) return subcommand
  const option = createFlag(alias, 'the same as --peer', prefix).argParser(parse)
  const key = option.attributeName()
  return subcommand.addOption(option).hook('preAction', (_, acting) => {
    const { peer, [key]: other } = subcommand.opts()
    if (acting !== subcommand || other === undefined) return
    const [source, otherSource] = ['peer', key].map((flag) => subcommand.getOptionValueSource(flag))
    if (source === otherSource && String(peer) !== String(other)) {
      subcommand.error(`error: --peer and ${option.long} name different peers: give one of them.`)
    }
    if (source === 'cli') subcommand.setOptionValue(key, undefined)
    else if (peer === undefined || otherSource === 'cli') subcommand.setOptionValue('peer', other)
  })
}

/** What is known of a peer. Saved logs may lack its uuid. */
type Known = Pick<Peer, 'name'> & {
  readonly uuid?: string | undefined
  readonly headers?: Peer['headers']
}

/** Whether a word is the name of a peer, its stable id, its uuid, or at least six first digits of that. */
export function isCalled({ name, uuid = '', headers = {} }: Known, word: string): boolean {
  if (word === name || word === stableIdOf(headers)) return true
  const [, before = name, digits] = SHORT_UUID.exec(word) ?? []
  return digits !== undefined && before === name && uuid.startsWith(digits)
}

/** Whether --peer lets a list show this peer. */
export function isChosen(peer: Known, { peer: words }: PeerFilterSettings): boolean {
  return words?.some((word) => isCalled(peer, word)) ?? true
}

/** As isChosen(), for a voter or a reader. It has only a name, and may be absent. */
export function isNameChosen(lyre: Lyre, name: string, settings: PeerFilterSettings): boolean {
  return [{ name }, ...lyre.peersByName(name)].some((peer) => isChosen(peer, settings))
}

/** The peers that a word stands for. A whole name or id wins over digits of a uuid, and a program over a tab with its name. */
export function peersCalled(lyre: Lyre, word: string): Peer[] {
  const exact = peersOf(lyre, word)
  const hasDigits = ({ name, uuid }: Peer) => isCalled({ name, uuid }, word)
  const peers = exact.length > 0 ? exact : lyre.peers().filter(hasDigits)
  return (peers.every(isTab) ? peers : peers.filter((peer) => !isTab(peer))).toSorted(comparePeers)
}

/** Waits for the peer that a word stands for. @throws TimeoutError if it is not here, UsageError if there are several. */
export async function findPeer(
  { lyre, search, warn }: Visit,
  word: string,
  timeoutMs: number,
): Promise<Peer> {
  const poll = () => {
    const [peer, ...others] = peersCalled(lyre, word)
    return peer && { peer, others }
  }
  const { found, ...synced } = await search({ timeoutMs, poll, name: word })
  if (found === undefined) {
    if (synced.missing.length > 0) warn(describeMissing(synced))
    const isClaimed = lyre.peerByStableId(word) !== undefined
    const what = isClaimed ? `${clean(word)} ${UNPROVED}` : describeAbsent([word])
    throw new TimeoutError(what + describeHere(lyre))
  }
  const { peer, others } = found
  if (others.length === 0) return peer
  const uuids = [peer, ...others].map(({ uuid }) => uuid)
  throw new UsageError(
    `${uuids.length} peers have this name; use one of their uuids: ${uuids.join(', ')}`,
  )
}

/** Feeds and offers know nodes only by name, because these may be absent. If the word can be a uuid, this starts the node to look. */
export async function findName(visit: Visit, word: string): Promise<string> {
  const { lyre, signal, warn } = visit
  if (!SHORT_UUID.test(word)) return word
  await lyre.start({ signal })
  const synced = await lyre.synced({ signal })
  const [peer = synced.missing.find((missing) => isCalled(missing, word))] = peersCalled(lyre, word)
  // A node whose name is not known has its endpoint in its place.
  if (peer !== undefined && peer.name !== peer.endpoint) return peer.name
  if (!synced.isComplete) warn(describeMissing(synced))
  warn(`${clean(word)} is not here, so it counts as a name and not as a uuid`)
  return word
}

/** Explains why a list is empty. @param lack what no peer does: `serves anything`. */
export function reportEmpty(
  { lyre, complain }: Visit,
  settings: PeerFilterSettings,
  lack: string,
): void {
  const { peer: words } = settings
  const peers = lyre.peers()
  if (words !== undefined && peers.some((peer) => isChosen(peer, settings))) {
    complain(`no peer called ${clean(words.join(' or '))} ${lack}`)
    return
  }
  const what = words === undefined ? `none of ${peers.length} peers ${lack}` : describeAbsent(words)
  complain(what + describeHere(lyre), hintsOfSearch(lyre))
}

/** The hints for a list that lacks something. A node without peers gets advice also if it knows no cause. */
export function hintsOfSearch(lyre: Lyre): string[] {
  const hints = hintsOf(lyre.diagnostics())
  const isClueless = hints.length === 0 && lyre.peers().length === 0
  return isClueless ? ['look longer with --wait, or run lyre doctor'] : hints
}

function describeAbsent(words: readonly string[]): string {
  return `${clean(words.join(', '))} ${words.length === 1 ? 'is' : 'are'} not here`
}

/** `. Here: ada, bob`, or nothing without peers. */
function describeHere(lyre: Lyre): string {
  const names = sorted(lyre.peers().map(({ name }) => clean(name)))
  return names.length === 0 ? '' : `. Here: ${listNames(names)}`
}

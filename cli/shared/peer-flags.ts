// The flag --peer, and resolving its value to peers.

import type { Command } from 'commander'
import { isShownAs, type KnownPeer, matchesPeer, SHORT_UUID } from '../../src/base/peer-words.ts'
import { comparePeers, sorted } from '../../src/base/sort-order.ts'
import { listNames, sanitize } from '../../src/base/wording.ts'
import { type Lyre, type Peer, TimeoutError, UsageError } from '../../src/index.ts'
import { peersOf } from '../../src/json-lines/commands.ts'
import { describeMissing } from '../../src/visitors/incomplete-results.ts'
import { isTab } from '../../src/visitors/visitor-headers.ts'
import { hintsOf } from './event-formatter.ts'
import { parseText } from './flags.ts'
import { createFlag, repeated } from './subcommand.ts'
import type { Visit } from './subcommand-runner.ts'

/** The --peer flag of a subcommand that prints a list. */
export interface PeerFilterSettings {
  readonly peer?: readonly string[]
}

interface PeerFlagOptions {
  /** Another flag with the same meaning, such as `--to <peer>`. */
  readonly alias?: string
  /** The prefix of the flag's environment variable, if it is not the name of the subcommand. */
  readonly prefix?: readonly string[]
}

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

/**
 * Adds --peer as a filter for a list.
 * @param what names the filtered items in the help text, such as `values of`.
 */
export function withPeerFilter(
  subcommand: Command,
  what: string,
  options: PeerFlagOptions = {},
): Command {
  const text = `only ${what} the peer or machine with this name or uuid; can be given several times`
  const parsePeers = repeated(parseText)
  subcommand.addOption(createFlag('--peer <peer>', text, options.prefix).argParser(parsePeers))
  return withAlias(subcommand, parsePeers, options)
}

/**
 * Adds the alias, and copies its value to `peer`, which the subcommand reads. A typed --peer clears
 * the alias.
 */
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

/** Whether a peer passes the --peer filter. */
export function isChosen(peer: KnownPeer, { peer: words }: PeerFilterSettings): boolean {
  return words?.some((word) => isShownAs(peer, word)) ?? true
}

/**
 * Like isChosen(), for a voter or a feed reader, which is known only by name and may be offline.
 */
export function isNameChosen(lyre: Lyre, name: string, settings: PeerFilterSettings): boolean {
  return [{ name }, ...lyre.peersByName(name)].some((peer) => isChosen(peer, settings))
}

/**
 * The peers that match `word`. An exact name or id wins over a uuid prefix, and a program over a
 * browser tab with the same name.
 */
export function peersMatching(lyre: Lyre, word: string): Peer[] {
  const exact = peersOf(lyre, word)
  const hasDigits = ({ name, uuid }: Peer) => matchesPeer({ name, uuid }, word)
  const peers = exact.length > 0 ? exact : lyre.peers().filter(hasDigits)
  return (peers.every(isTab) ? peers : peers.filter((peer) => !isTab(peer))).toSorted(comparePeers)
}

/**
 * Waits for the peer that matches `word`.
 * @throws TimeoutError if it is not here, UsageError if there are several.
 */
export async function findPeer(
  { lyre, search, warn }: Visit,
  word: string,
  timeoutMs: number,
): Promise<Peer> {
  const poll = () => {
    const [peer, ...others] = peersMatching(lyre, word)
    return peer && { peer, others }
  }
  const { found, ...synced } = await search({ timeoutMs, poll, name: word })
  if (found === undefined) {
    if (synced.missing.length > 0) warn(describeMissing(synced))
    const isClaimed = lyre.peerByStableId(word) !== undefined
    const what = isClaimed ? `${sanitize(word)} ${UNPROVED}` : describeAbsent([word])
    throw new TimeoutError(what + describeHere(lyre))
  }
  const { peer, others } = found
  if (others.length === 0) return peer
  const uuids = [peer, ...others].map(({ uuid }) => uuid)
  throw new UsageError(
    `${uuids.length} peers have this name; use one of their uuids: ${uuids.join(', ')}`,
  )
}

/**
 * Resolves `word` to a name, because feeds and offers identify nodes only by name. If it may be a
 * uuid, this starts the node to search.
 */
export async function findName(visit: Visit, word: string): Promise<string> {
  const { lyre, signal, warn } = visit
  if (!SHORT_UUID.test(word)) return word
  await lyre.start({ signal })
  const synced = await lyre.synced({ signal })
  const [peer = synced.missing.find((missing) => matchesPeer(missing, word))] = peersMatching(
    lyre,
    word,
  )
  // If the name of a node is not known yet, `name` holds its endpoint.
  if (peer !== undefined && peer.name !== peer.endpoint) return peer.name
  if (!synced.isComplete) warn(describeMissing(synced))
  warn(`${sanitize(word)} is not here, so it counts as a name and not as a uuid`)
  return word
}

/**
 * Explains why a list is empty.
 * @param lack completes the sentence "none of 3 peers ...", such as `serves anything`.
 */
export function reportEmpty(
  { lyre, printError }: Visit,
  settings: PeerFilterSettings,
  lack: string,
): void {
  const { peer: words } = settings
  const peers = lyre.peers()
  if (words !== undefined && peers.some((peer) => isChosen(peer, settings))) {
    printError(`no peer called ${sanitize(words.join(' or '))} ${lack}`)
    return
  }
  const what = words === undefined ? `none of ${peers.length} peers ${lack}` : describeAbsent(words)
  printError(what + describeHere(lyre), hintsOfSearch(lyre))
}

/**
 * Troubleshooting hints for a search that found too little. A node without peers gets general
 * advice if no cause is known.
 */
export function hintsOfSearch(lyre: Lyre): string[] {
  const hints = hintsOf(lyre.diagnostics())
  const hasNoHint = hints.length === 0 && lyre.peers().length === 0
  return hasNoHint ? ['look longer with --wait, or run lyre doctor'] : hints
}

function describeAbsent(words: readonly string[]): string {
  return `${sanitize(words.join(', '))} ${words.length === 1 ? 'is' : 'are'} not here`
}

/**
 * A suffix for error messages that lists the peers, such as `. Here: ada, bob`. Empty if there are
 * none.
 */
function describeHere(lyre: Lyre): string {
  const names = sorted(lyre.peers().map(({ name }) => sanitize(name)))
  return names.length === 0 ? '' : `. Here: ${listNames(names)}`
}

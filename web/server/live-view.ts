// A real network, as one of its nodes sees it.

import { RecentMap } from '../../protocol/base/recent-map.ts'
import { type ExitCause, type Lyre, type LyreEvent, type Peer, text } from '../../src/index.ts'
import { hubOf } from '../../src/services/calls/hub.ts'
import { servers } from '../../src/services/calls/index.ts'
import {
  BARS,
  concerns,
  isProblem,
  membersOf,
  type Scene,
  type SceneDetails,
  type SceneEvent,
  type SceneNode,
  type SceneQuery,
} from '../shared/scene.ts'
import { BROWSER_HEADER } from './guest.ts'

/** How many messages are kept, and how many other events. They are apart, so that a flood hides no exit. */
const KEPT_MAX = 1_000
const LISTED_MAX = 50
const BAR_MS = 3_000
/** How long a node stays in the picture after its exit. */
const LINGER_MS = 4_000
/** The details of a node have all its groups. */
const GROUPS_MAX = 32
const QUOTE_LENGTH_MAX = 200
const VALUE_LENGTH_MAX = 2_000

const EXITS: Readonly<Record<ExitCause, string>> = {
  goodbye: 'left',
  stop: 'is out of sight',
  expired: 'is gone: it was silent for too long',
  restart: 'restarted',
  link: 'is gone: the connection was lost',
  sequence: 'is gone: some of its messages were lost',
  limit: 'is gone: it read too slowly',
  refused: 'is gone: it broke the protocol',
}
const TYPES = [
  'enter',
  'exit',
  'join',
  'leave',
  'leader',
  'evasive',
  'silent',
  'shout',
  'whisper',
  'value',
] as const

type WatchedEvent = Extract<LyreEvent, { type: (typeof TYPES)[number] }>

/** Follows the events of a node, until close(). */
export class LiveView {
  readonly #lyre: Lyre
  readonly #changes: SceneEvent[] = []
  readonly #messages: SceneEvent[] = []
  readonly #bars = new RecentMap<number, [number, number]>(BARS)
  /** The node of each exit, as it was last. */
  readonly #exits = new WeakMap<SceneEvent, SceneNode>()
  readonly #withdrawWish: () => void
  #count = 0

  constructor(lyre: Lyre) {
    this.#lyre = lyre
    // From this call on, the node learns what peers serve.
    servers(lyre)
    this.#withdrawWish = lyre.want('*')
    for (const type of TYPES) lyre.on(type, this.#add, this)
  }

  close(): void {
    this.#withdrawWish()
    for (const type of TYPES) this.#lyre.off(type, this.#add, this)
  }

  scene(query: SceneQuery): Scene {
    const { uuid, name, clock } = this.#lyre
    const peers = this.#lyre.peers().map(nodeOf)
    const groups = this.#lyre.ownGroups().slice(0, GROUPS_MAX)
    const host: SceneNode = { id: uuid, name, groups, kind: 'host', condition: 'here' }
    const gone = this.#changes.flatMap(
      (event) => (clock.wall() - event.at < LINGER_MS && this.#exits.get(event)) || [],
    )
    const nodes = [...new Map([host, ...gone, ...peers].map((node) => [node.id, node])).values()]
    const members = new Set(membersOf(nodes, query.group).map(({ id }) => id))
    const firstBar = Math.floor(clock.wall() / BAR_MS) - BARS + 1
    return {
      nodes,
      links: peers.map(({ id, condition }) => [uuid, id, condition === 'here' ? 'up' : 'weak']),
      events: [this.#changes, this.#messages]
        .flatMap((events) =>
          events.filter((event) => concerns(event, query, members)).slice(-LISTED_MAX),
        )
        .sort((one, other) => other.id - one.id),
      details: query.node === undefined ? null : detailsOf(this.#lyre, query.node),
      timeline: {
        fromAt: firstBar * BAR_MS,
        toAt: (firstBar + BARS) * BAR_MS,
        bars: Array.from(
          { length: BARS },
          (_, index) => this.#bars.get(firstBar + index) ?? [0, 0],
        ),
      },
      run: null,
    }
  }

  #add(given: WatchedEvent): void {
    const { uuid: node, name: who } = given.peer
    const at = this.#lyre.clock.wall()
    const event = { id: ++this.#count, at, node, who, ...describe(given, this.#lyre) }
    if (given.type === 'exit') this.#exits.set(event, { ...nodeOf(given.peer), condition: 'gone' })
    const events = event.kind === 'message' ? this.#messages : this.#changes
    if (events.push(event) > KEPT_MAX) events.shift()
    const bar = Math.floor(at / BAR_MS)
    const [all, problems] = this.#bars.get(bar) ?? [0, 0]
    this.#bars.set(bar, [all + 1, problems + Number(isProblem(event.kind))])
  }
}

function nodeOf({ uuid, name, state, headers, groups }: Peer): SceneNode {
  const condition = state === 'evasive' || state === 'silent' ? state : 'here'
  const kind = headers[BROWSER_HEADER] === undefined ? 'program' : 'browser'
  return { id: uuid, name, condition, kind, groups: groups.slice(0, GROUPS_MAX) }
}

function describe(event: WatchedEvent, host: Lyre): Omit<SceneEvent, 'id' | 'at'> {
  switch (event.type) {
    case 'enter':
      return { kind: 'change', text: 'is here' }
    case 'exit':
      return { kind: event.cause === 'goodbye' ? 'change' : 'trouble', text: EXITS[event.cause] }
    case 'join':
    case 'leave':
    case 'leader': {
      const verb = { join: 'joined', leave: 'left', leader: 'leads' }[event.type]
      return { kind: 'change', text: `${verb} ${event.group}`, group: event.group }
    }
    case 'evasive':
      return { kind: 'trouble', text: 'has gone quiet (evasive)' }
    case 'silent':
      return { kind: 'trouble', text: 'does not answer (silent)' }
    case 'shout':
      return {
        kind: 'message',
        text: `to ${event.group}`,
        group: event.group,
        quote: quoteOf(event.content),
      }
    case 'whisper':
      // Its content is for the program, not for everybody who sees the page.
      return { kind: 'message', text: `whispered to ${host.name}`, peer: host.uuid }
    case 'value': {
      const { key, value } = event
      const what =
        value === undefined ? `took back ${key}` : `set ${key} to ${show(value, QUOTE_LENGTH_MAX)}`
      return { kind: 'message', text: what }
    }
  }
}

function quoteOf(content: readonly Uint8Array[]): string {
  const beginning = text(
    content.slice(0, 4).map((frame) => frame.subarray(0, 4 * QUOTE_LENGTH_MAX + 4)),
  )
  const quote = cut(beginning, QUOTE_LENGTH_MAX)
  const isBinary = quote.includes('\ufffd') || quote.includes('\0')
  return isBinary ? `${content.reduce((sum, { length }) => sum + length, 0)} bytes` : quote
}

function show(value: unknown, lengthMax: number): string {
  if (value instanceof Uint8Array) return `${value.length} bytes`
  return cut(JSON.stringify(value), lengthMax)
}

function cut(long: string, lengthMax: number): string {
  // A slice would keep the whole text in memory.
  return long.length > lengthMax ? [...long.slice(0, lengthMax), '…'].join('') : long
}

function detailsOf(lyre: Lyre, uuid: string): SceneDetails | null {
  const peer = lyre.diagnostics().peers.find((each) => each.uuid === uuid)
  const isHost = uuid === lyre.uuid
  const node = isHost ? lyre : lyre.peer(uuid)
  if (node === undefined) return null
  const values = isHost ? lyre.ownValues() : lyre.values().filter((each) => each.peer.uuid === uuid)
  const services = isHost
    ? ownServices(lyre)
    : servers(lyre).find((each) => each.peer.uuid === uuid)?.services
  return {
    Values: values.map(({ key, value }) => [key, show(value, VALUE_LENGTH_MAX)]),
    Services: (services ?? []).map((name) => [name, '']),
    Groups: ('groups' in node ? node.groups : node.ownGroups()).map((name) => [name, '']),
    Connection: Object.entries({
      Endpoint: node.endpoint ?? '',
      ...(peer && {
        'Round trip':
          peer.roundTripMs === null ? 'not measured yet' : `${peer.roundTripMs.toFixed(1)} ms`,
        Queue: peer.waiting === 0 ? 'empty' : `${peer.waiting} waiting, ${peer.waitingBytes} bytes`,
      }),
      Uuid: uuid,
    }),
    Headers: Object.entries(node.headers),
  }
}

function ownServices(lyre: Lyre): string[] {
  return [...hubOf(lyre).runner.services.keys()]
}

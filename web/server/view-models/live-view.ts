// A real network, as one of its nodes sees it.

import { isDeepStrictEqual } from 'node:util'
import { RecentMap } from '../../../protocol/base/recent-map.ts'
import { HINT_PREFIX } from '../../../protocol/mqtt/mqtt.ts'
import {
  type ExitCause,
  type Lyre,
  type LyreEvent,
  type Peer,
  text,
  type ValueEvent,
} from '../../../src/index.ts'
import { knownValues, listsOf } from '../../../src/libraries/kit.ts'
import { hubOf } from '../../../src/libraries/services/hub.ts'
import { type Server, servers, watchServers } from '../../../src/libraries/services/index.ts'
import { Rights } from '../../../src/node/devices/rights.ts'
import { listen } from '../../../src/node/reporting/library-listeners.ts'
import { listenToOwnValues } from '../../../src/node/values/own-value-listeners.ts'
import type { Point, PointsQuery } from '../../shared/values.ts'
import {
  BARS,
  concerns,
  isProblem,
  membersOf,
  type ViewDetails,
  type ViewEvent,
  type ViewModel,
  type ViewNews,
  type ViewQuery,
} from '../../shared/view-model.ts'
import { Inquiry } from '../inquiry.ts'
import { Absences } from './absences.ts'
import { Elections } from './elections.ts'
import { Gaps } from './gaps.ts'
import { groupsShown, NodeTable } from './node-table.ts'
import { cut, isInternal, show } from './readings.ts'
import { deviceDetails, RollCall } from './roll-call.ts'
import { Statuses } from './statuses.ts'
import { UpdateLog } from './update-log.ts'
import { type ValueNews, ValueTable } from './value-table.ts'

/** How many messages, values and other events are kept. They are apart, so that a flood of one kind hides no other. */
const KEPT_MAX = 1_000
const LISTED_MAX = 50
const BAR_MS = 3_000
/** A smaller difference between the clocks is noise, and would make each view model differ from the last one. */
const CLOCK_JUMP_MS = 1_000
/** How often the view looks at quiet peers, and at the values that the libraries of its own node set. */
const LOOK_MS = 500
const QUOTE_LENGTH_MAX = 200
const NAME_LENGTH_MAX = 255
const VALUE_LENGTH_MAX = 2_000

const EXITS: Readonly<Record<ExitCause, string>> = {
  goodbye: 'left',
  stop: 'is out of sight',
  expired: 'is gone: it was silent for too long',
  restart: 'restarted',
  link: 'is gone: the connection was lost',
  sequence: 'is gone: some of its messages were lost',
  limit: 'is gone: it read too slowly',
  refused: 'is gone: it broke the protocol, or its device is refused',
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
  readonly #unlistens: readonly (() => void)[]
  readonly #changes: ViewEvent[] = []
  readonly #messages: ViewEvent[] = []
  readonly #values: ViewEvent[] = []
  readonly #bars = new RecentMap<number, [number, number]>(BARS)
  readonly #table = new ValueTable(() => this.#nodeTable.makeRoom())
  readonly #nodeTable: NodeTable
  readonly #rollCall: RollCall
  readonly #inquiry: Inquiry
  readonly #gaps: Gaps
  readonly #elections: Elections
  readonly #statuses: Statuses
  readonly #absences = new Absences()
  readonly #updates = new UpdateLog((news) => this.#add(news))
  readonly #withdrawSubscription: () => void
  readonly #unwatchServers: () => void
  #cancelLook = (): void => {}
  #count = 0
  /** When `clock.uptime()` was 0. Events and bars are kept on that clock, because the other one jumps when it is set. */
  #bootAt = Number.NEGATIVE_INFINITY

  constructor(lyre: Lyre) {
    const now = lyre.clock.uptime()
    this.#lyre = lyre
    this.#nodeTable = new NodeTable(lyre, this.#table)
    this.#rollCall = new RollCall(lyre, (revoked) => this.#nodeTable.dismissDevices(revoked))
    this.#gaps = new Gaps(lyre, this.#table)
    this.#statuses = new Statuses(lyre)
    this.#elections = new Elections(lyre, (news) => this.#add(news))
    const noteServers = (): void => {
      for (const { peer } of knownServers(lyre)) this.#nodeTable.handleWork(peer.uuid, 'work', now)
    }
    this.#unwatchServers = watchServers(lyre, noteServers)
    this.#withdrawSubscription = lyre.want('*')
    this.#unlistens = [
      ...TYPES.map((type) => listen(lyre, type, this.#handle.bind(this))),
      listenToOwnValues(lyre, (own) => this.#takeOwnValue(own)),
    ]
    for (const own of lyre.ownValues()) this.#takeOwnValue(own)
    for (const peer of lyre.peers()) this.#nodeTable.handleEnter(peer, now)
    for (const value of knownValues(lyre)) this.#takeValue(value)
    noteServers()
    this.#inquiry = new Inquiry(lyre)
    this.#look()
  }

  close(): void {
    this.#cancelLook()
    this.#inquiry.close()
    this.#elections.close()
    this.#statuses.close()
    this.#rollCall.close()
    this.#unwatchServers()
    this.#withdrawSubscription()
    for (const unlisten of this.#unlistens) unlisten()
  }

  /** Forgets a dead node or a missing device, or all of them for `*`. A node that only its peers miss has its name as its id. */
  dismiss(id: string): void {
    this.#rollCall.dismiss(id)
    const byName = { subjects: [id.slice(0, NAME_LENGTH_MAX)], enteredAt: Number.NEGATIVE_INFINITY }
    for (const absence of [...this.#nodeTable.dismiss(id), byName])
      this.#absences.dismiss(absence, this.#lyre.clock.uptime())
  }

  points(query: PointsQuery): Point[] {
    this.#gaps.noticeSleep(this.#lyre.clock.uptime())
    return this.#table.points(query)
  }

  viewModel(query: ViewQuery): ViewModel {
    const { uuid, clock } = this.#lyre
    const now = Math.ceil(clock.uptime())
    this.#gaps.noticeSleep(now)
    const nodes = this.#nodeTable.nodes(now)
    const peers = nodes.filter(({ kind, condition }) => kind !== 'host' && condition !== 'gone')
    const members = new Set(membersOf(nodes, query.group).map(({ id }) => id))
    const firstBar = Math.floor(now / BAR_MS) - BARS + 1
    const bootAt = Math.round(clock.wall() - now)
    if (Math.abs(bootAt - this.#bootAt) > CLOCK_JUMP_MS) this.#bootAt = bootAt
    const { statuses, crashes } = this.#statuses.get(now)
    const answers = this.#inquiry.renew()
    return {
      now,
      ...(query.table && { table: this.#table.changes(query.table) }),
      ...(query.lines && { lines: this.#table.lines(query.lines, now) }),
      statuses,
      crashes: this.#absences.select(crashes, this.#nodeTable.absences()),
      failedUpdates: this.#updates.failures(),
      missingDevices: answers.isEarly ? [] : this.#rollCall.missing(),
      answers,
      nodes,
      links: peers.map(({ id, condition }) => [uuid, id, condition === 'here' ? 'up' : 'weak']),
      events: [this.#changes, this.#messages, this.#values]
        .flatMap((events) =>
          events.filter((event) => concerns(event, query, members)).slice(-LISTED_MAX),
        )
        .sort((one, other) => other.id - one.id)
        .map((event) => ({ ...event, at: this.#bootAt + event.at })),
      details: query.node === undefined ? null : this.#detailsOf(query.node),
      timeline: {
        fromAt: this.#bootAt + firstBar * BAR_MS,
        toAt: this.#bootAt + (firstBar + BARS) * BAR_MS,
        bars: Array.from(
          { length: BARS },
          (_, index) => this.#bars.get(firstBar + index) ?? [0, 0],
        ),
      },
      run: null,
    }
  }

  #detailsOf(id: string): ViewDetails | null {
    const last = this.#nodeTable.detailsOf(id)
    if (last === undefined) return detailsOf(this.#lyre, id)
    return { 'Last values': this.#table.rowsOf(id).map(({ key, text }) => [key, text]), ...last }
  }

  #handle(event: WatchedEvent): void {
    const now = this.#lyre.clock.uptime()
    this.#gaps.noticeSleep(now)
    if (event.type === 'enter') {
      this.#gaps.handleEnter(event.peer.uuid)
      this.#nodeTable.handleEnter(event.peer, now)
      this.#rollCall.handleEnter(event.peer.device)
    }
    if (event.type === 'evasive') {
      this.#gaps.handleEvasive(event.peer.uuid, now)
      this.#nodeTable.handleQuiet(event.peer.uuid, now - this.#lyre.timeouts.evasiveTimeoutMs)
    }
    if (event.type === 'exit') {
      this.#nodeTable.handleExit(event.peer, event.cause, now)
      if (isLockedOut(event.peer, this.#lyre)) this.#nodeTable.dismiss(event.peer.uuid)
    }
    const isShown =
      event.type === 'value'
        ? this.#takeValue(event) && !isDeepStrictEqual(event.value, event.previous)
        : !('group' in event && isInternal(event.group))
    if (!isShown) return
    const news = { node: event.peer.uuid, who: event.peer.name, ...describe(event, this.#lyre) }
    if (event.type === 'value') this.#add(news, this.#values)
    else this.#add(news, news.kind === 'message' ? this.#messages : this.#changes)
  }

  /** @returns whether the page shows it. */
  #takeValue(news: ValueNews & Pick<ValueEvent, 'peer'>): boolean {
    const { uuid } = news.peer
    const now = this.#lyre.clock.uptime()
    this.#handleLibraryValue(news)
    this.#updates.handleStatus(news, Math.round(now - news.ageMs))
    // The node drops the values of a peer that has exited, but they are its last ones.
    if (this.#lyre.peer(uuid) === undefined) return false
    const isShown = !isInternal(news.key)
    this.#nodeTable.handleWork(uuid, isShown ? 'values' : 'work', now)
    if (isShown) this.#table.set(uuid, { ...news, isStale: this.#gaps.handleValue(uuid, now) }, now)
    return isShown && isReading(news.key)
  }

  #takeOwnValue(news: ValueNews): void {
    if (isInternal(news.key)) return
    const now = this.#lyre.clock.uptime()
    this.#gaps.noticeSleep(now)
    this.#table.set(this.#lyre.uuid, news, now)
  }

  #handleLibraryValue({ key, value }: ValueNews): void {
    this.#elections.handleKey(key)
    this.#updates.handleOffer(key, value)
  }

  #look(): void {
    const { clock } = this.#lyre
    this.#cancelLook = clock.schedule(LOOK_MS, () => this.#look())
    this.#gaps.look(clock.uptime())
    this.#nodeTable.look()
    for (const own of this.#lyre.ownValues()) this.#handleLibraryValue(own)
  }

  #add(news: ViewNews, events: ViewEvent[] = this.#changes): void {
    const at = Math.floor(this.#lyre.clock.uptime())
    const event = { id: ++this.#count, at, ...news }
    if (events.push(event) > KEPT_MAX) events.shift()
    const bar = Math.floor(at / BAR_MS)
    const [all, problems] = this.#bars.get(bar) ?? [0, 0]
    this.#bars.set(bar, [all + 1, problems + Number(isProblem(event.kind))])
  }
}

/** A hint only says how to show another value. */
function isReading(key: string): boolean {
  return !isInternal(key) && !key.startsWith(HINT_PREFIX)
}

/** Such a peer is gone because an owner wants that. */
function isLockedOut(peer: Peer, host: Lyre): boolean {
  return !Rights.of(host).allows(peer, 'join', '')
}

function describe(event: WatchedEvent, host: Lyre): ViewNews {
  switch (event.type) {
    case 'enter':
      return { kind: 'change', text: 'is here' }
    case 'exit':
      if (isLockedOut(event.peer, host))
        return { kind: 'change', text: 'is locked out by the list of devices' }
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
        value === undefined ? `deleted ${key}` : `set ${key} to ${show(value, QUOTE_LENGTH_MAX)}`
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

/** The node may belong to a program, which must get no warning about a list of the page. */
function knownServers(lyre: Lyre): Server[] {
  return listsOf(lyre).peek(() => servers(lyre))
}

function detailsOf(lyre: Lyre, uuid: string): ViewDetails | null {
  const peer = lyre.diagnostics().peers.find((each) => each.uuid === uuid)
  const isHost = uuid === lyre.uuid
  const node = isHost ? lyre : lyre.peer(uuid)
  if (node === undefined) return null
  const values = isHost
    ? lyre.ownValues()
    : knownValues(lyre).filter((each) => each.peer.uuid === uuid)
  const services = isHost
    ? ownServices(lyre)
    : knownServers(lyre).find((each) => each.peer.uuid === uuid)?.services
  return {
    Values: values
      .filter(({ key }) => isReading(key))
      .map(({ key, value }) => [key, show(value, VALUE_LENGTH_MAX)]),
    ...deviceDetails(node.device),
    Services: (services ?? []).map((name) => [name, '']),
    Groups: groupsShown('groups' in node ? node.groups : node.ownGroups()).map((name) => [
      name,
      '',
    ]),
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

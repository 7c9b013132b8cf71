// A real network, as one of its nodes sees it.

import { isDeepStrictEqual } from 'node:util'
import { RecentMap } from '../../../protocol/base/recent-map.ts'
import { HINT_PREFIX } from '../../../protocol/mqtt/mqtt.ts'
import { readableContent } from '../../../protocol/services/exact-shouts.ts'
import {
  type EventOf,
  type ExitCause,
  type Lyre,
  type LyreEvent,
  type Peer,
  text,
  type ValueEvent,
} from '../../../src/index.ts'
import { knownValues, listsOf } from '../../../src/libraries/kit.ts'
import { hubOf } from '../../../src/libraries/services/call-hub.ts'
import { type Server, servers, watchServers } from '../../../src/libraries/services/index.ts'
import { Rights } from '../../../src/node/devices/rights.ts'
import { listen } from '../../../src/node/events/library-listeners.ts'
import { listenToOwnValues } from '../../../src/node/values/own-value-listeners.ts'
import { isObserver } from '../../../src/visitors/visitor-headers.ts'
import { MASK } from '../../shared/secrets.ts'
import type { Point, PointsQuery } from '../../shared/values.ts'
import {
  BARS,
  concerns,
  isProblem,
  membersOf,
  type NewViewEvent,
  type ViewDetails,
  type ViewEvent,
  type ViewModel,
  type ViewProblem,
  type ViewQuery,
} from '../../shared/view-model.ts'
import { NodeDescriptions } from '../node-descriptions.ts'
import { servicesOf } from '../operations/overview.ts'
import { SyncMonitor } from '../sync-monitor.ts'
import { readableArchives } from '../tab-rights.ts'
import { AlarmSubjects } from './alarm-subjects.ts'
import { CardControls } from './card-controls.ts'
import { Elections } from './elections.ts'
import { GroupFollower } from './group-follower.ts'
import { deviceDetails, MissingDevices } from './missing-devices.ts'
import { MissingNodeFilter } from './missing-node-filter.ts'
import { groupsShown, NodeTable } from './node-table.ts'
import { Gaps } from './plot-gaps.ts'
import { Statuses } from './statuses.ts'
import { UpdateLog } from './update-log.ts'
import { cut, isInternal, show } from './value-readings.ts'
import { ValueTable, type ValueUpdate } from './value-table.ts'

/**
 * How many events are kept per kind (messages, values, other). Each kind has its own list, so that
 * a flood of one hides no other.
 */
const KEPT_MAX = 1_000
const LISTED_MAX = 50
const BAR_MS = 3_000
/**
 * A smaller difference between the clocks is noise, and would make each view model differ from the
 * last one.
 */
const CLOCK_JUMP_MS = 1_000
/** How often the view polls quiet peers, and the values that the libraries of its own node set. */
const POLL_MS = 500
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
  #values: (ViewEvent & { readonly key?: string })[] = []
  readonly #bars = new RecentMap<number, [number, number]>(BARS)
  readonly #table = new ValueTable(() => this.#nodeTable.evictDeadRows())
  readonly #nodeTable: NodeTable
  readonly #missingDevices: MissingDevices
  readonly #syncMonitor: SyncMonitor
  readonly #gaps: Gaps
  readonly #elections: Elections
  readonly #statuses: Statuses
  readonly #controls: CardControls
  readonly #descriptions: NodeDescriptions
  /** Undefined if the user or the program chooses the groups. */
  readonly #groups: GroupFollower | undefined
  readonly #alarmSubjects = new AlarmSubjects()
  readonly #missingNodeFilter = new MissingNodeFilter()
  readonly #updates = new UpdateLog((update) => this.#add(update))
  readonly #withdrawSubscription: () => void
  readonly #unwatchServers: () => void
  #cancelPoll = (): void => {}
  #count = 0
  /**
   * The wall-clock time at which `clock.uptime()` was 0. Events and timeline bars store uptimes,
   * because the wall clock can jump.
   */
  #bootAt = Number.NEGATIVE_INFINITY

  constructor(lyre: Lyre) {
    const now = lyre.clock.uptime()
    this.#lyre = lyre
    this.#nodeTable = new NodeTable(lyre, this.#table)
    this.#missingDevices = new MissingDevices(lyre, (revoked) =>
      this.#nodeTable.forgetDevices(revoked),
    )
    this.#gaps = new Gaps(lyre, this.#table)
    this.#statuses = new Statuses(lyre)
    this.#controls = new CardControls(lyre, this.#table)
    this.#descriptions = new NodeDescriptions(lyre, (uuid) => this.#describe(uuid))
    this.#groups = isObserver(lyre) ? new GroupFollower(lyre) : undefined
    this.#elections = new Elections(lyre, (update) => this.#add(update))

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
    for (const { uuid } of lyre.peers()) this.#describe(uuid)
    noteServers()

    this.#syncMonitor = new SyncMonitor(lyre)
    this.#poll()
  }

  close(): void {
    this.#cancelPoll()
    this.#syncMonitor.close()
    this.#elections.close()
    this.#statuses.close()
    this.#descriptions.close()
    this.#missingDevices.close()
    this.#groups?.close()
    this.#unwatchServers()
    this.#withdrawSubscription()
    for (const unlisten of this.#unlistens) unlisten()
  }

  /**
   * Dismisses a dead node or a missing device, or all for `*`. For a node that is known only from
   * peers' reports, `id` is its name.
   */
  dismiss(id: string): void {
    this.#missingDevices.dismiss(id)
    const byName = { subjects: [id.slice(0, NAME_LENGTH_MAX)], enteredAt: Number.NEGATIVE_INFINITY }
    for (const absence of [...this.#nodeTable.dismiss(id), byName])
      this.#missingNodeFilter.dismiss(absence, this.#lyre.clock.uptime())
  }

  restoreDismissed(): void {
    this.#missingDevices.restoreDismissed()
    this.#nodeTable.restoreDismissed()
    this.#missingNodeFilter.restoreDismissed()
  }

  points(query: PointsQuery): Point[] {
    this.#gaps.noticeSleep(this.#lyre.clock.uptime())
    return this.#table.points(query)
  }

  viewModel(query: ViewQuery): ViewModel {
    const { uuid, clock } = this.#lyre
    const now = Math.ceil(clock.uptime())
    this.#gaps.noticeSleep(now)
    this.#groups?.handleQuery(query)
    this.#describe(uuid)

    const nodes = this.#nodeTable.nodes(now)
    const peers = nodes.filter(({ kind, condition }) => kind !== 'host' && condition !== 'gone')
    const members = new Set(membersOf(nodes, query.group).map(({ id }) => id))

    const firstBar = Math.floor(now / BAR_MS) - BARS + 1
    const bootAt = Math.round(clock.wall() - now)
    if (Math.abs(bootAt - this.#bootAt) > CLOCK_JUMP_MS) this.#bootAt = bootAt

    const { statuses, crashes } = this.#statuses.get(now)
    const reports = this.#missingNodeFilter.select(crashes, this.#nodeTable.absences())
    const lastReports = this.#nodeTable.lastReports()
    const problems = [...statuses, ...lastReports].flatMap(({ problems }) => problems)
    const answers = this.#syncMonitor.renew()
    const services = listsOf(this.#lyre).peek(() => servicesOf(this.#lyre))

    return {
      now,
      hasValues: this.#table.nodes().length > 0,
      ...(query.table && {
        controls: this.#controls.get(now),
        table: this.#table.changes(query.table),
      }),
      ...(query.lines && { lines: this.#table.lines(query.lines, now) }),
      archives: readableArchives(this.#lyre, services),
      statuses,
      lastReports,
      alarmSubjects: this.#alarmSubjects.select(problems, this.#missingDevices.listed(), crashes),
      crashes: reports.open,
      dismissed: this.#dismissedNames(reports.dismissed),
      failedUpdates: this.#updates.failures(),
      missingDevices: answers.isEarly ? [] : this.#missingDevices.missing(),
      unheardGroups: this.#groups?.unheard() ?? [],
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

  /** A machine that is off is one problem, however many programs it has. */
  #dismissedNames(reports: readonly ViewProblem[]): string[] {
    const devices = this.#missingDevices.dismissed()
    const nodes = this.#nodeTable
      .dismissed()
      .filter(({ device }) => !devices.some(({ id }) => id === device?.id))
    const names = [...devices, ...nodes].map(({ name }) => name)
    return [
      ...names,
      ...reports.map(({ subject }) => subject).filter((name) => !names.includes(name)),
    ]
  }

  #detailsOf(id: string): ViewDetails | null {
    const last = this.#nodeTable.detailsOf(id)
    if (last === undefined) return detailsOf(this.#lyre, id, this.#table)
    return { 'Last values': this.#table.rowsOf(id).map(({ key, text }) => [key, text]), ...last }
  }

  /** Gives the table the titles, units and secrets of a node's values. */
  #describe(uuid: string): void {
    const description = this.#descriptions.get(uuid)
    if (!description?.values.length) return
    this.#table.describe(uuid, description)
    // A value can arrive before its description.
    this.#values = this.#values.filter(
      ({ node, key = '' }) => node !== uuid || !this.#table.hasSecret(uuid, key),
    )
  }

  #handle(event: WatchedEvent): void {
    const now = this.#lyre.clock.uptime()
    this.#gaps.noticeSleep(now)

    if (event.type === 'enter') {
      this.#gaps.handleEnter(event.peer.uuid)
      this.#nodeTable.handleEnter(event.peer, now)
      this.#missingDevices.handleEnter(event.peer.device)
    }
    if (event.type === 'evasive') {
      this.#gaps.handleEvasive(event.peer.uuid, now)
      this.#nodeTable.handleQuiet(event.peer.uuid, now - this.#lyre.timeouts.evasiveTimeoutMs)
    }
    if (event.type === 'exit') this.#handleExit(event, now)

    const isShown =
      event.type === 'value'
        ? this.#takeValue(event) && this.#isListed(event)
        : !('group' in event && isInternal(event.group))
    if (!isShown) return

    const update = { node: event.peer.uuid, who: event.peer.name, ...describe(event, this.#lyre) }
    if (event.type === 'value') this.#add({ ...update, key: event.key }, this.#values)
    else this.#add(update, update.kind === 'message' ? this.#messages : this.#changes)
  }

  #handleExit(event: EventOf<'exit'>, now: number): void {
    const { peer } = event
    const heardAt = this.#nodeTable.handleExit(event, this.#statuses.handleExit(peer.uuid), now)
    this.#missingDevices.handleExit(peer.device, heardAt)
    this.#alarmSubjects.handleExit(peer)
    if (isLockedOut(peer, this.#lyre)) this.#nodeTable.forget(peer.uuid)
  }

  /** Whether the list of events shows the change of a reading. */
  #isListed({ peer, key, value, previous, group }: ValueEvent): boolean {
    // The values of a group vanish when the server leaves it, although no node has deleted them.
    if (this.#groups?.hasLeft(group)) return false
    return !isDeepStrictEqual(value, previous) && !this.#table.hasSecret(peer.uuid, key)
  }

  /**
   * Records a value update.
   * @returns whether the value is a reading that the page shows.
   */
  #takeValue(update: ValueUpdate & Pick<ValueEvent, 'peer'>): boolean {
    const { uuid } = update.peer
    const now = this.#lyre.clock.uptime()
    this.#handleLibraryValue(update)
    this.#updates.handleStatus(update, Math.round(now - update.ageMs))
    // Ignore the deletions that follow a peer's exit, so that the page keeps showing its last
    // values.
    if (this.#lyre.peer(uuid) === undefined) return false
    const isShown = !isInternal(update.key)
    this.#nodeTable.handleWork(uuid, isShown ? 'values' : 'work', now)
    if (isShown)
      this.#table.set(
        uuid,
        { ...update, isStale: this.#gaps.handleValue(uuid, now, update.ageMs) },
        now,
      )
    return isShown && isReading(update.key)
  }

  #takeOwnValue(update: ValueUpdate): void {
    if (isInternal(update.key)) return
    const now = this.#lyre.clock.uptime()
    this.#gaps.noticeSleep(now)
    this.#table.set(this.#lyre.uuid, update, now)
  }

  #handleLibraryValue({ key, value }: ValueUpdate): void {
    this.#elections.handleKey(key)
    this.#updates.handleOffer(key, value)
  }

  #poll(): void {
    const { clock } = this.#lyre
    this.#cancelPoll = clock.schedule(POLL_MS, () => this.#poll())
    this.#gaps.poll(clock.uptime())
    this.#nodeTable.poll()
    for (const own of this.#lyre.ownValues()) this.#handleLibraryValue(own)
  }

  #add<Update extends NewViewEvent>(update: Update, events: ViewEvent[] = this.#changes): void {
    const at = Math.floor(this.#lyre.clock.uptime())
    const event = { id: ++this.#count, at, ...update }
    if (events.push(event) > KEPT_MAX) events.shift()
    const bar = Math.floor(at / BAR_MS)
    const [all, problems] = this.#bars.get(bar) ?? [0, 0]
    this.#bars.set(bar, [all + 1, problems + Number(isProblem(event.kind))])
  }
}

/**
 * Whether a key holds application data, as opposed to an internal value or a display hint for
 * another value.
 */
function isReading(key: string): boolean {
  return !isInternal(key) && !key.startsWith(HINT_PREFIX)
}

/** Whether the device list forbids a peer to join, so that its exit is intended. */
function isLockedOut(peer: Peer, host: Lyre): boolean {
  return !Rights.of(host).allows(peer, 'join', '')
}

function describe(event: WatchedEvent, host: Lyre): NewViewEvent {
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
      // Omit the content, because a whisper is meant for the program, not for everybody who sees
      // the page.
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
    readableContent(content)
      .slice(0, 4)
      .map((frame) => frame.subarray(0, 4 * QUOTE_LENGTH_MAX + 4)),
  )
  const quote = cut(beginning, QUOTE_LENGTH_MAX)
  const isBinary = quote.includes('\ufffd') || quote.includes('\0')
  return isBinary ? `${content.reduce((sum, { length }) => sum + length, 0)} bytes` : quote
}

/**
 * Uses peek(), because the node may belong to a user's program, which must not get warnings about
 * the page's queries.
 */
function knownServers(lyre: Lyre): Server[] {
  return listsOf(lyre).peek(() => servers(lyre))
}

function detailsOf(lyre: Lyre, uuid: string, table: ValueTable): ViewDetails | null {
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
      .map(({ key, value }) => [
        key,
        table.hasSecret(uuid, key) ? MASK : show(value, VALUE_LENGTH_MAX),
      ]),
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

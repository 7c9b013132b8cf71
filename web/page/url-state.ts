// Keeps the state of the page in the URL, for Back, a reload and bookmarks. The state goes into the
// fragment, beside the token, because a proxy logs a query and limits its length.

import { LEVELS, SEARCH_LENGTH_MAX } from '../shared/log.ts'
import { operatorOf, TOPICS } from './operations/operations-state.ts'
import { type PageState, SIDES, VIEWS } from './page-state.ts'
import { SPANS } from './values/plots.ts'
import { COLUMNS, type Column } from './values/table.ts'

/** The defaults of a new tab, which the URL omits. */
const START = {
  view: location.search === '?chat' ? 'chat' : 'overview',
  middle: 'overview',
  open: '',
  topic: 'services',
  span: '5 minutes',
  sort: 'node',
  level: 'info',
} as const
/**
 * The defaults for a simulated run. It has no overview, and its graph needs the lists of nodes and
 * events.
 */
const RUN_START = { ...START, view: 'map', middle: 'map', open: 'nodes events' } as const

export class UrlState {
  readonly #pageState: PageState
  /**
   * Which part of the URL still has to be applied. After Back it is only `place`, so that the view
   * changes but no plot closes.
   */
  #unread: 'all' | 'place' | undefined = 'all'

  constructor(pageState: PageState) {
    this.#pageState = pageState
    addEventListener('popstate', ({ state }) => {
      // A link that was pasted has no state.
      this.#unread = state ? 'place' : 'all'
      pageState.change({})
    })
  }

  /**
   * Syncs the URL and the page in both directions. Call it only once the page state has a view
   * model.
   */
  align(): void {
    const had = new URLSearchParams(location.hash.slice(1))
    const unread = this.#unread
    this.#unread = undefined
    if (unread) this.#readPlace(had)
    if (unread === 'all') this.#readValues(had)
    if (unread === 'all') this.#readHistory(had)
    if (unread === 'all') this.#readLog(had)
    if (unread === 'all') this.#readSides(had)
    const fields = this.#fields(had.get('token'))
    if (history.state && `${fields}` === `${had}`) return
    const isStep = !unread && placeOf(fields) !== placeOf(had)
    const url = location.pathname + location.search + (`${fields}` && `#${fields}`)
    try {
      history[isStep ? 'pushState' : 'replaceState'](true, '', url)
    } catch {
      // Safari refuses many changes in a short time. The next frame tries again.
    }
  }

  get #start(): typeof START | typeof RUN_START {
    return this.#pageState.viewModel?.run ? RUN_START : START
  }

  #readPlace(fields: URLSearchParams): void {
    const pageState = this.#pageState
    operatorOf(pageState).topic = oneOf(TOPICS, fields.get('topic')) ?? START.topic
    const views = pageState.viewModel?.run ? (['map'] as const) : VIEWS
    pageState.change({
      pane: oneOf([...views, ...SIDES], fields.get('view')) ?? this.#start.view,
      middle: oneOf(views, fields.get('middle')) ?? this.#start.middle,
      node: pageState.viewModel?.nodes.find(({ id }) => id === fields.get('node'))?.id,
      group: fields.get('group') ?? undefined,
    })
  }

  /**
   * Opens the side panes that the URL lists, and also the pane that it links to, as the QR code
   * links to the chat.
   */
  #readSides(fields: URLSearchParams): void {
    const { pane, node } = this.#pageState
    const open = (fields.get('open') ?? this.#start.open).split(' ')
    const sides = SIDES.filter((side) => open.includes(side) || (side === pane && !node))
    this.#pageState.change({ sides })
  }

  #readValues(fields: URLSearchParams): void {
    const { table, plots } = this.#pageState
    table.filter = fields.get('filter') ?? ''
    table.column = oneOf(Object.keys(COLUMNS) as Column[], fields.get('sort')) ?? START.sort
    table.isDescending = fields.has('descending')
    plots.spanMs = SPANS.get(fields.get('span') ?? '') ?? SPANS.get(START.span)!
    plots.open(fields.getAll('plot'))
  }

  #readHistory(fields: URLSearchParams): void {
    const feed = fields.get('archive')
    const node = fields.get('logger') || undefined
    this.#pageState.archive = feed ? { feed, node } : undefined
    this.#pageState.days = fields.get('days') ?? undefined
  }

  #readLog(fields: URLSearchParams): void {
    this.#pageState.log = {
      level: oneOf(LEVELS, fields.get('level')) ?? START.level,
      node: fields.get('from') ?? undefined,
      search: fields.get('search')?.slice(0, SEARCH_LENGTH_MAX) ?? '',
    }
  }

  #fields(token: string | null): URLSearchParams {
    const { pane, middle, sides, node, group, table, plots, archive, days, log } = this.#pageState
    const fields = new URLSearchParams()
    for (const [name, value] of Object.entries({
      token,
      view: pane,
      middle: middle !== pane && middle,
      open: sides.filter((side) => side !== pane || node).join(' ') || (this.#start.open && 'none'),
      node,
      group,
      topic: operatorOf(this.#pageState).topic,
      filter: table.filter,
      sort: table.column,
      descending: table.isDescending && '1',
      span: [...SPANS].find(([, ms]) => ms === plots.spanMs)?.[0],
      archive: archive?.feed,
      logger: archive?.node,
      days,
      level: log.level,
      from: log.node,
      search: log.search,
    })) {
      if (value && value !== this.#start[name as keyof typeof START]) fields.set(name, value)
    }
    for (const { key } of plots.all) fields.append('plot', key)
    return fields
  }
}

/**
 * A change of this key adds a history entry. It omits the node's id, which changes at a restart
 * without any user action.
 */
function placeOf(fields: URLSearchParams): string {
  return `${fields.get('view')} ${fields.has('node')}`
}

function oneOf<Word>(words: readonly Word[], given: unknown): Word | undefined {
  return words.find((word) => word === given)
}

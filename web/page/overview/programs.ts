// Gathers what a card shows of each node.

import { ARCHIVE_SERVICE } from '../../../protocol/feeds/archive-lines.ts'
import type { Control } from '../../shared/controls.ts'
import { queuesOf, workServiceOf } from '../../shared/jobs.ts'
import type { Overview } from '../../shared/operations.ts'
import type { ValueRow } from '../../shared/values.ts'
import type { NodeStatus, ViewModel, ViewNode } from '../../shared/view-model.ts'
import { groupBy } from '../group-by.ts'
import { rowsOf } from '../operations/operations-state.ts'
import { compareRows } from '../values/table.ts'
import { programKeysOf } from './program-keys.ts'

/** A node's involvement in a leader role, a feed or an offer. */
export interface Duty {
  readonly text: string
  readonly isLeading: boolean
}

export interface Program {
  /** Stays the same when the node restarts. */
  readonly key: string
  readonly node: ViewNode
  readonly status: NodeStatus | undefined
  readonly controls: readonly Control[]
  readonly rows: readonly ValueRow[]
  /** The rows that no control shows. */
  readonly readings: readonly ValueRow[]
  readonly duties: Duty[]
  /** Why validators of the node give no form. */
  readonly advice: readonly string[]
  /** The methods without a control. A service that lists none has one entry without `method`. */
  readonly methods: { readonly service: string; readonly method?: string }[]
}

/** Whether a node is here, and has nothing to show or to operate. */
export function isPlain({ node, controls, rows, methods, advice }: Program): boolean {
  return !node.death && [controls, rows, methods, advice].every(({ length }) => length === 0)
}

/** Groups value rows by node, each in the order of their declaration. */
export function readingsByNode(rows: Iterable<ValueRow>): Map<string, ValueRow[]> {
  const byNode = groupBy(rows, ({ node }) => node)
  for (const own of byNode.values()) own.sort(compareRows)
  return byNode
}

interface Sources {
  readonly overview: Overview | undefined
  readonly readings: ReadonlyMap<string, readonly ValueRow[]>
}

export function programsOf(viewModel: ViewModel, sources: Sources): Program[] {
  const { nodes, statuses = [] } = viewModel
  const controlsOf = groupBy(viewModel.controls ?? [], ({ node }) => node)
  const statusOf = new Map(statuses.map((status) => [status.node, status]))
  const keys = programKeysOf(nodes)

  const programs = nodes
    .filter(({ condition, death }) => condition !== 'gone' || death)
    // The server acts for the page through nodes of this name, which are no devices.
    .filter(({ name, kind }) => !/(^|\/tab\/)page$/.test(name) || kind === 'program')
    .map((node): Program => {
      const controls = controlsOf.get(node.id) ?? []
      const rows = sources.readings.get(node.id) ?? []
      return {
        key: keys.get(node.id)!,
        node,
        status: statusOf.get(node.id),
        controls,
        rows,
        readings: rows.filter((row) => !controls.some(({ key }) => key === row.key)),
        duties: [],
        advice: sources.overview?.formless?.[node.id] ?? [],
        methods: [],
      }
    })
  addWork(
    programs.filter(({ node }) => !node.death),
    sources.overview,
  )
  return programs
}

function addWork(programs: readonly Program[], overview: Overview | undefined): void {
  const byId = new Map(programs.map((program) => [program.node.id, program]))
  const byName = groupBy(programs, ({ node }) => node.name)
  const add = (program: Program | undefined, text: string, isLeading = false): unknown =>
    program?.duties.push({ text, isLeading })

  const services = rowsOf(overview?.services)
  const ofWorkers = queuesOf(services).map(({ name }) => workServiceOf(name))
  for (const { name: service, nodes } of services) {
    // The History view reads an archive, and only workers take jobs.
    if (service.startsWith(ARCHIVE_SERVICE) || ofWorkers.includes(service)) continue
    for (const { uuid, methods } of nodes) {
      const program = byId.get(uuid)
      const listed = methods
        .filter((method) => !program?.controls.some(({ call }) => call === `${service}.${method}`))
        .filter((method) => !overview?.forbidden?.includes(`${service}.${method}`))
        .map((method) => ({ service, method }))
      program?.methods.push(...(methods.length > 0 ? listed : [{ service }]))
    }
  }

  for (const { role, leader, contenders, voters } of rowsOf(overview?.roles)) {
    const names = new Set([...contenders, ...(voters === 'none' ? [] : voters)])
    for (const program of [...names].flatMap((name) => byName.get(name) ?? [])) {
      if (program.node.id === leader?.uuid) add(program, `leads ${role}`, true)
      else
        add(
          program,
          `${contenders.includes(program.node.name) ? 'stands by' : 'votes'} for ${role}`,
        )
    }
  }

  for (const { name, uuid } of rowsOf(overview?.feeds)) add(byId.get(uuid), `feed ${name}`)
  for (const { name, from } of rowsOf(overview?.offers))
    add(byName.get(from)?.[0], `offers ${name}`)
}

// Lists the controls of each node. A dead node keeps them for as long as it keeps its values.

import type { Lyre } from '../../../src/index.ts'
import { listsOf } from '../../../src/libraries/kit.ts'
import type { Control } from '../../shared/controls.ts'
import type { ServiceRow } from '../../shared/operations.ts'
import { servicesOf } from '../operations/overview.ts'
import { mayTab } from '../tab-rights.ts'
import { controlOfField, type DeclaredControl } from './control-reading.ts'
import type { Declarations, ValueTable } from './value-table.ts'

/** All tabs get the same list for this long. */
const FRESH_MS = 300
/** The methods of further controls remain buttons that lead to their forms. */
const NODE_CONTROLS_MAX = 64
/** A pattern repeats its options for each key, so the characters of JSON are counted too. */
const NODE_LENGTH_MAX = 65_536
const VALUE_LENGTH_MAX = 4_096

export class CardControls {
  readonly #lyre: Lyre
  readonly #table: ValueTable
  #last: { readonly at: number; readonly controls: Control[] } | undefined

  constructor(lyre: Lyre, table: ValueTable) {
    this.#lyre = lyre
    this.#table = table
  }

  get(now: number): Control[] {
    if (this.#last !== undefined && now - this.#last.at < FRESH_MS) return this.#last.controls
    const services = listsOf(this.#lyre).peek(() => servicesOf(this.#lyre))
    const controls = this.#table.nodes().flatMap((node) => this.#controlsOf(node, services))
    this.#last = { at: now, controls }
    return controls
  }

  #controlsOf(node: string, services: readonly ServiceRow[]): Control[] {
    const find = (call: string): Method | undefined => findMethod(services, node, call)
    const declared = declaredControls(this.#table.declarationsOf(node), find)

    const controls: Control[] = []
    let length = 0
    for (const [key, { title = key, ...rest }] of declared) {
      const isAllowed = mayTab(this.#lyre, 'call', rest.call)
      const value = ['text', 'checks'].includes(rest.input.kind)
        ? this.#valueOf(node, key)
        : undefined
      const control: Control = {
        ...rest,
        node,
        key,
        title,
        value,
        isAllowed,
        target: find(rest.call),
      }
      length += JSON.stringify(control).length
      if (length > NODE_LENGTH_MAX || controls.push(control) === NODE_CONTROLS_MAX) break
    }
    return controls
  }

  #valueOf(node: string, key: string): unknown {
    if (this.#table.hasSecret(node, key)) return undefined
    const lyre = this.#lyre
    const found =
      node === lyre.uuid
        ? lyre.ownValues().find((one) => one.key === key)
        : listsOf(lyre)
            .peek(() => lyre.values(key))
            .find(({ peer }) => peer.uuid === node)
    return JSON.stringify(found?.value ?? null).length <= VALUE_LENGTH_MAX
      ? found?.value
      : undefined
  }
}

type Method = NonNullable<Control['target']>

/** The controls by the keys of their rows, in the order of their declaration. A hint wins. */
function declaredControls(
  { fields, hinted, rows }: Declarations,
  find: (call: string) => Method | undefined,
): Map<string, DeclaredControl> {
  const controls = new Map<string, DeclaredControl>()
  // Programs share their validators, so a value that is not set belongs to the node that serves it.
  const setKeys = new Set(rows.map(({ key }) => key))
  for (const { key } of fields?.description.values ?? []) {
    const control = key.includes('*') ? undefined : controlOfField(fields?.get(key, ''))
    if (control && (setKeys.has(key) || find(control.call))) controls.set(key, control)
  }

  const rowKeys = new Map<string, string>()
  for (const { key, path, hintPath } of rows) {
    rowKeys.set(key + hintPath, key + path)
    const control = controlOfField(fields?.get(key, hintPath))
    if (control !== undefined) controls.set(key + path, control)
  }

  for (const [name, control] of hinted) controls.set(rowKeys.get(name) ?? name, control)
  return controls
}

/** Compares with the names of services instead of splitting, because both parts may have dots. */
function findMethod(rows: readonly ServiceRow[], node: string, call: string): Method | undefined {
  for (const { name: service, nodes } of rows) {
    if (!call.startsWith(`${service}.`)) continue
    const method = call.slice(service.length + 1)
    const methods = nodes.find(({ uuid }) => uuid === node)?.methods
    if (methods?.length === 0 || methods?.includes(method)) return { service, method }
  }
  return undefined
}

// Finds an application's existing systemd units, and preserves the settings of hand-written ones.

import { existsSync, lstatSync } from 'node:fs'
import { TEXT_OPTIONS, type TextOption } from '../../node/options/flag-options.ts'
import type { Changes, Program, Variable } from '../../project/installed-settings.ts'
import {
  APPS,
  ENABLED,
  INSTALLATIONS,
  STATES,
  UNITS,
  updatesUnitOf,
} from '../../project/machine-paths.ts'
import { splitWords } from '../../project/setting-parsers.ts'
import type { FoundUnit } from '../plan/findings.ts'
import type { Machine } from './machine.ts'
import { hasPrivateState } from './private-state.ts'
import { hasUser } from './program-user.ts'
import { GENERATED_HEADER } from './systemd-units.ts'

/** Matches the settings that the generated units define themselves. */
const REPLACED = /^(ExecStart|Type|Restart|RestartSec|KillMode|DynamicUser|RuntimeDirectory)=/
const NETWORK_FLAGS: readonly TextOption[] = Object.values(TEXT_OPTIONS).filter(
  ({ option }) => !['name', 'state', 'remember', 'networkKey', 'deviceKey'].includes(option),
)

/**
 * Finds the application's units in /etc, including enabled instances of a template. The template
 * itself is sorted last.
 */
export function findUnits(machine: Machine, app: string): FoundUnit[] {
  const template = `${app}@.service`
  const names = new Set([...machine.list(UNITS), ...machine.list(ENABLED)])
  return [...names]
    .filter((name) => name.replace(/(@.*)?\.service$/, '') === app || name === updatesUnitOf(app))
    .filter((name) => name.endsWith('.service'))
    .sort((one, other) => Number(one === template) - Number(other === template))
    .flatMap((name) => {
      const fallback = name.includes('@') ? machine.read(`${UNITS}/${template}`) : undefined
      const text = machine.read(`${UNITS}/${name}`) ?? fallback
      if (text === undefined) return []
      // An empty unit file was truncated by a power cut, unless it is a symlink: a link to
      // /dev/null masks the unit.
      const isEmptied =
        text === '' &&
        !lstatSync(machine.at(`${UNITS}/${name}`), { throwIfNoEntry: false })?.isSymbolicLink()
      return [{ name, text, author: isEmptied ? 'hand' : authorOf(app, text) }]
    })
}

function authorOf(app: string, text: string): FoundUnit['author'] {
  if (text.startsWith(GENERATED_HEADER))
    return text.includes(`${INSTALLATIONS}/${app}/`) ? 'install' : 'other'
  return text.includes(`${APPS}/${app}`) || text.includes(`lyre fetch ${app} `) ? 'hand' : 'other'
}

/**
 * @throws Error if the installation would replace or shadow a unit or state folder of another
 *   program.
 */
export function refuseForeign(machine: Machine, app: string, found: readonly FoundUnit[]): void {
  const has = (path: string): boolean => existsSync(machine.at(path))
  const packaged = ['/usr/lib', '/lib'].flatMap((top) =>
    ['', '@'].map((sign) => `${top}/systemd/system/${app}${sign}.service`),
  )
  const isStateOurs = found.length > 0 || hasUser(machine, app) || hasPrivateState(machine, app)
  const [taken] = [
    ...found.filter(({ author }) => author === 'other').map(({ name }) => `${UNITS}/${name}`),
    ...packaged.filter(has),
    ...(isStateOurs ? [] : [`${STATES}/${app}`].filter(has)),
  ]
  if (taken === undefined) return
  throw new Error(
    `${taken} is masked or belongs to another program: remove it, or give the folder of --app another name`,
  )
}

/** Extracts the settings from hand-written units. */
export function settingsOf(app: string, found: readonly FoundUnit[]): Changes {
  const units = found.filter(({ author, name }) => author === 'hand' && name !== `${app}@.service`)
  const updates = units.find(({ name }) => name === updatesUnitOf(app))
  const flags = commandIn(updates?.text ?? '').flatMap(
    (word) => /^(--.*?)=(.*)/.exec(word)?.slice(1) ?? word,
  )
  const valuesOf = (flag: string): string[] => flags.filter((_, index) => flags[index - 1] === flag)
  const variables = NETWORK_FLAGS.flatMap(({ flag, variable, parse }): Variable[] => {
    const [name = ''] = flag.split(' ')
    return flags.includes(name) ? [[variable, parse ? valuesOf(name).join() : '1']] : []
  })
  const programs = units.filter((unit) => unit !== updates).map((unit) => programOf(app, unit))
  const isSingle = programs.length === 1 && programs[0]?.name === ''
  return {
    name: valuesOf('--name').find((name) => !name.includes('%')),
    group: valuesOf('--group')[0],
    variables,
    ...(isSingle ? { main: programs[0]?.command } : programs.length > 0 && { programs }),
  }
}

function programOf(app: string, { name: unit, text }: FoundUnit): Program {
  const name = /@(.*)\.service$/.exec(unit)?.[1] ?? ''
  const folder = `${APPS}/${app}/`
  const words = commandIn(text).map((word) => word.replaceAll(/%i/gi, name))
  const index = words.findIndex((word) => word.startsWith(folder))
  const [file = '', ...args] = words.slice(index)
  return index < 0 ? { name } : { name, command: [file.slice(folder.length), ...args] }
}

/**
 * Backs up a hand-written unit before it is replaced or removed.
 * @param staying whether to keep its custom settings in a drop-in.
 */
export async function preserve(
  machine: Machine,
  app: string,
  { name, text }: FoundUnit,
  staying: boolean,
): Promise<void> {
  await machine.write(`${INSTALLATIONS}/${app}/replaced/${name}`, text, 0o600)
  const lines = serviceLines(text).filter(
    (line) => !REPLACED.test(line) && line !== `EnvironmentFile=-/etc/default/${app}`,
  )
  if (!staying || lines.length === 0) return
  const head = '# The settings of the unit that lyre install has replaced.\n[Service]'
  await machine.write(preservedLinesOf(name), `${[head, ...lines].join('\n')}\n`)
}

/** The path of the drop-in that preserve() writes. */
export function preservedLinesOf(unit: string): string {
  return `${UNITS}/${unit}.d/00-replaced.conf`
}

/** The variables in /etc/default, which the units read. */
export function defaultsOf(machine: Machine, app: string): Variable[] {
  const lines = (machine.read(`/etc/default/${app}`) ?? '').matchAll(/^\s*(\w+)=(.*)$/gm)
  return Array.from(lines, ([, name = '', value = '']) => [name, splitWords(value).join(' ')])
}

function commandIn(text: string): string[] {
  const line = serviceLines(text).findLast((one) => one.startsWith('ExecStart=')) ?? ''
  return splitWords(line.replace('ExecStart=', ''))
}

function serviceLines(text: string): string[] {
  const sections = text.replaceAll('\\\n', ' ').split(/^(?=\[)/m)
  return sections
    .filter((section) => section.startsWith('[Service]'))
    .flatMap((section) => section.split('\n').map((line) => line.trim()))
    .filter((line) => /^\w+=/.test(line))
}

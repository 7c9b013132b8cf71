// The settings on the overview: a card for each map, with the same controls as values have.

import { render, type VNode } from 'preact'
import { useMemo, useState } from 'preact/hooks'
import type { Field } from '../../../protocol/descriptions/fields.ts'
import type { MapCopy } from '../../client/map-replica.ts'
import { inputOf } from '../../shared/control-kinds.ts'
import type { ControlValue } from '../../shared/controls.ts'
import type { Overview } from '../../shared/operations.ts'
import { MASK } from '../../shared/secrets.ts'
import { ShowSecret, useShownSecret } from '../fields/show-secret.tsx'
import { groupBy } from '../group-by.ts'
import { isQuiet } from '../node-conditions.ts'
import { useCopy, useRefused } from '../operations/map-hooks.ts'
import { OutcomePlace } from '../outcome-view.tsx'
import { Icon, type PaneProps } from '../shared-components.tsx'
import { formatted, label, plain } from '../text-formatting.ts'
import { Input } from './control-inputs.tsx'
import { presentSettings, RecentSettings, type ShownSetting } from './recent-settings.ts'
import { type Part, SettingSaves, valueIn } from './setting-saves.ts'

/** How many settings are shown at first. */
const SHORT_LIST = 12
/** A phone folds more settings than these into one row. */
const UNFOLDED_MAX = 2
const PHONE = matchMedia('(max-width: 32em), (max-height: 30em)')

export interface SettingsProps extends PaneProps {
  readonly overview: Overview
  /** What the user searches for, in lower case. */
  readonly wanted: string
  readonly openMap: (map: string, key: string) => void
}

interface RowProps extends SettingsProps {
  readonly copy: MapCopy
  readonly setting: ShownSetting
  readonly isRefused: boolean
}

/** Whether the user of a phone has opened the settings. It outlives the view. */
let isOpen = false
const recent = new RecentSettings()
/** They outlive their cards, so that a look at another view loses no change. */
const allSaves = new Map<string, SettingSaves>()

/** Draws the cards, or removes them if `props` is undefined. */
export function drawSettings(place: Element, props: SettingsProps | undefined): void {
  render(props && <Settings {...props} />, place)
}

function Settings(props: SettingsProps): VNode {
  const { pageState, overview, viewModel, wanted } = props
  const [isLong, setIsLong] = useState(false)
  const present = useMemo(
    () => presentSettings(overview),
    [overview.settings, overview.descriptions, overview.secrets],
  )
  const found = recent
    .update(present, viewModel)
    .filter((setting) =>
      partsOf(setting, {}).some(({ title }) =>
        `${setting.map} ${title}`.toLowerCase().includes(wanted),
      ),
    )
  const shown = isLong ? found : found.slice(0, SHORT_LIST)

  const count = found.reduce(
    (sum, { field }) => sum + (field.kind === 'object' ? field.properties.length : 1),
    0,
  )
  const toggle = ({ currentTarget }: Event): void => {
    isOpen = !isOpen
    pageState.change({})
    // The settings open below the edge of the screen.
    if (isOpen) requestAnimationFrame(() => (currentTarget as Element).scrollIntoView())
  }
  const fold = PHONE.matches && count > UNFOLDED_MAX && wanted === '' && (
    <button type="button" class="fold" aria-expanded={isOpen} onClick={toggle}>
      {count} settings
      <Icon name="later" />
    </button>
  )
  if (fold && !isOpen) return <>{fold}</>

  return (
    <>
      {fold}
      {Array.from(
        groupBy(shown, ({ map }) => map),
        ([map, settings]) => (
          <MapCard key={map} {...props} map={map} settings={settings} />
        ),
      )}
      {shown.length < found.length && (
        <button type="button" onClick={() => setIsLong(true)}>
          All {found.length} settings
        </button>
      )}
    </>
  )
}

function MapCard(
  props: SettingsProps & { readonly map: string; readonly settings: readonly ShownSetting[] },
): VNode {
  const { pageState, map, settings } = props
  const { copy, error } = useCopy(pageState, map)
  const refused = useRefused(
    copy,
    // A page that only shows cannot ask the holders.
    props.viewModel.canAct ? settings.map(({ key }) => key) : [],
  )
  const title = map === 'settings' ? 'Settings' : `Settings: ${label(map)}`

  return (
    <section class="card" aria-label={title}>
      <h2>{title}</h2>
      <div>
        {settings.flatMap((setting) =>
          partsOf(setting, valueIn(copy, setting)).map((part) => (
            <Row
              key={part.id}
              {...props}
              copy={copy}
              setting={setting}
              part={part}
              isRefused={refused.includes(setting.key)}
            />
          )),
        )}
      </div>
      {error && <p role="alert">{plain(error.message)}</p>}
    </section>
  )
}

/** An object gets a control for each property, once it has a value to begin with. */
function partsOf({ map, key, field }: ShownSetting, value: unknown): Part[] {
  const { title = key } = field
  const id = `setting ${map}*${key}`
  if (field.kind !== 'object' || typeof value !== 'object' || value === null)
    return [{ id, title, field, value }]
  return field.properties.map(({ name, field }) => ({
    id: `${id}*${name}`,
    property: name,
    title: `${title}: ${field.title ?? name}`,
    field,
    value: name in value ? Reflect.get(value, name) : field.default,
  }))
}

function Row(props: RowProps & { readonly part: Part }): VNode {
  const { pageState, copy, setting, isRefused } = props
  const { property, title, field, value } = props.part
  const id = `${setting.map}*${setting.key}`
  const saves = allSaves.get(id) ?? new SettingSaves(pageState)
  allSaves.set(id, saves)

  const version = copy.get(setting.key)?.writtenAt
  const outcome = saves.outcomeOf(property, version)
  const isBusy = outcome?.kind === 'waiting'
  const obstacle = obstacleOf(props)
  const [shownSecret, toggleSecret] = useShownSecret()
  const mayShow = field.isSecret && obstacle === undefined && value !== undefined
  const isSecret = Boolean(field.isSecret) && !(mayShow && shownSecret === id)
  // Checkboxes could not hide their state.
  const input = isSecret && field.kind === 'other' ? undefined : inputOf(field)
  const { unit, description } = field
  const number = ['number', 'boolean'].includes(typeof value) ? Number(value) : undefined
  const isNumber = typeof value === 'number'
  const send = (next: ControlValue): void => void saves.send(copy, setting, props.part, next)
  const openMaps = (): void => props.openMap(setting.map, setting.key)

  const former = isBusy || obstacle ? undefined : saves.formerOf(property, version)
  const canUndo = former !== undefined && JSON.stringify(former) !== JSON.stringify(value)

  return (
    <div class={isBusy ? 'control busy' : 'control'}>
      <fieldset aria-label={label(title)} disabled={obstacle !== undefined}>
        {input ? (
          <Input
            control={{ title, unit, input, value }}
            row={
              value === undefined
                ? undefined
                : { text: String(value), number, isNumber, isNull: value === null, unit }
            }
            isBusy={isBusy}
            isSecret={isSecret}
            isSetting
            send={send}
          />
        ) : (
          <button type="button" onClick={openMaps}>
            {label(title)}: edit in Maps
          </button>
        )}
      </fieldset>
      {description && <small>{plain(description, 255)}</small>}
      <small class="progress">
        <span aria-live="polite">
          {canUndo
            ? `Was ${isSecret ? MASK : wordsOf(former, field)}`
            : (obstacle ?? (isBusy && outcome.text))}
        </span>
        {canUndo && (
          <button
            type="button"
            class="undo"
            aria-label={`Undo ${label(title)}`}
            onClick={() => send(former as ControlValue)}
          >
            Undo
          </button>
        )}
        {mayShow && input && (
          <ShowSecret title={label(title)} isShown={!isSecret} toggle={() => toggleSecret(id)} />
        )}
      </small>
      <OutcomePlace pageState={pageState} id={props.part.id} />
      {isRefused && (
        <p role="alert">
          A program does not allow this value, and ignores it.{' '}
          <button type="button" class="link" onClick={openMaps}>
            Edit in Maps
          </button>
        </p>
      )}
    </div>
  )
}

/** A value as its control shows it. */
function wordsOf(value: unknown, field: Field): string {
  if (Array.isArray(value)) return value.map((item) => wordsOf(item, field)).join(', ') || 'empty'
  const choices =
    field.kind === 'choice' ? field.choices : field.kind === 'other' ? field.options : []
  const title = choices?.find((choice) => choice.value === value)?.title
  if (value === null) return title ?? 'None'
  const text = title ?? (typeof value === 'boolean' ? (value ? 'On' : 'Off') : String(value))
  const format = { ...field, isNumber: typeof value === 'number' }
  return text === '' ? 'empty' : formatted(label(text), format).join(' ').trim()
}

/** Why the control is disabled. */
function obstacleOf({ pageState, viewModel, copy, setting }: RowProps): string | undefined {
  if (!viewModel.canAct) return 'This page only shows.'
  if (!setting.isAllowed)
    return `This page lacks the right to write ${label(`${setting.map}/${setting.key}`)}.`
  if (!pageState.isConnected) return 'No connection to the server.'
  if (!setting.hasProgram) return 'Its program is away.'
  // A save needs the answer of each holder.
  const quiet = viewModel.nodes.find(
    (node) => isQuiet(node) && copy.status?.holders.includes(node.name),
  )
  if (quiet !== undefined) return `${label(quiet.name)} does not answer.`
  return copy.status?.isCaughtUp ? undefined : 'Looking…'
}

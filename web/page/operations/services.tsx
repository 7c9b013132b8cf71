// The form for a call. It is a separate bundle, with its own copy of Preact.

import { render, type VNode } from 'preact'
import type { ServiceNode, ServiceRow } from '../../shared/operations.ts'
import type { ViewModel } from '../../shared/view-model.ts'
import { FieldInputs } from '../fields/field-inputs.tsx'
import { hasMistake } from '../fields/field-texts.ts'
import { isQuiet } from '../node-conditions.ts'
import { IconButton } from '../shared-components.tsx'
import { inOrder, label } from '../text-formatting.ts'
import { Call } from './call.tsx'
import type { CallForm, ChosenNode } from './call-form.ts'
import { CallLog } from './call-log.ts'
import { argumentFieldsOf, DescribedArguments } from './described-arguments.ts'
import { Name, Names } from './list-components.tsx'
import type { CallerProps, Operator } from './operations-state.ts'
import { methodsOf } from './service-list.tsx'

export { drawJobs } from '../jobs/jobs-view.tsx'
export { drawOffers } from './file-offers.tsx'

const ARGUMENTS_MAX = 16
/**
 * Input attributes that stop phones from capitalizing `true` and from turning quotes into curly
 * ones.
 */
const LITERAL = { autocapitalize: 'off', autocomplete: 'off', spellcheck: false } as const

type Option = readonly [value: string, text: string]

/** Draws the form into an element, or removes it if there are no props. */
export function draw(element: Element, props: CallerProps | undefined): void {
  render(props && <Caller {...props} />, element)
}

/** Settles the form, and gives it the inputs of its method. These stay while the node is away. */
function settle(
  { form, overview }: Operator,
  rows: readonly ServiceRow[],
): ReturnType<CallForm['settle']> {
  const { nodes, targets } = form.settle(rows)
  const fields = argumentFieldsOf(overview?.descriptions ?? [], targets, form.service, form.method)
  if (targets.length > 0 && JSON.stringify(fields) !== JSON.stringify(form.described?.fields)) {
    form.described = fields && new DescribedArguments(fields)
  }
  return { nodes, targets }
}

/** Whether none of the nodes that may get a call answers. */
function areQuiet(targets: readonly ServiceNode[], { nodes }: ViewModel): boolean {
  return targets.every(({ uuid }) => nodes.some((node) => node.id === uuid && isQuiet(node)))
}

function Caller({ pageState, viewModel, rows, operator }: CallerProps): VNode {
  operator.log ??= new CallLog(pageState, () => operator.update())
  const { form, log } = operator
  const { nodes, targets } = settle(operator, rows)
  const { node, request } = form
  const { service, method } = request
  const methods = methodsOf(targets)
  const doubts = log.doubtsAbout(request)
  const call = `${service}.${method}`
  const isForbidden = operator.overview?.forbidden.includes(call)

  const isReady = (): boolean =>
    pageState.isConnected &&
    !isForbidden &&
    !areQuiet(settle(operator, rows).targets, viewModel) &&
    form.request.method !== '' &&
    form.questions.length === 0
  const change = (act: (value: string) => unknown) => (value: string) => {
    act(value)
    operator.update()
  }

  const submit = (event: Event): void => {
    event.preventDefault()
    // Checks again, because keystrokes can arrive before the next render.
    if (!isReady()) return
    if (form.described) form.described.showsMistakes = true
    if (form.described?.filled.some(hasMistake)) operator.update()
    else void log.call(form)
  }

  return (
    <>
      <form onSubmit={submit}>
        <div class="choices">
          <Choice
            name="Service"
            value={service}
            options={optionsOf([...rows.map(({ name }) => name), service])}
            onChange={change((name) => form.chooseService(name))}
          />
          <Choice
            name="Node"
            value={node?.uuid ?? ''}
            options={nodeOptionsOf(nodes, node)}
            onChange={change((uuid) => {
              form.node = nodes.find((each) => each.uuid === uuid) ?? null
            })}
          />
          {targets.length > 0 && targets.some((each) => each.methods.length === 0) ? (
            <label for="method">
              Method
              <Literal
                id="method"
                value={method}
                placeholder="Its name"
                onInput={change((name) => {
                  form.method = name.trim()
                })}
              />
            </label>
          ) : (
            <Choice
              name="Method"
              value={method}
              options={optionsOf(method === '' ? methods : [...methods, method])}
              onChange={change((name) => form.chooseMethod(name))}
            />
          )}
        </div>
        {form.described ? (
          <ArgumentInputs operator={operator} />
        ) : (
          <Arguments operator={operator} />
        )}
        <div class="spread">
          {!form.described && <AddField operator={operator} />}
          <button
            type="submit"
            class="primary"
            aria-disabled={!isReady() || log.isBusyWith(request)}
          >
            {doubts.length > 0 ? 'Call anyway' : 'Call'}
          </button>
        </div>
        <div role="alert" class="warn">
          {areQuiet(targets, viewModel) && <Absence {...{ node, service, targets }} />}
          {isForbidden && <p>This page lacks the right to call {label(call)}.</p>}
          {form.questions.map((question, index) => (
            <p key={index}>{question}</p>
          ))}
          {doubts.length > 0 && <p>Nothing was called yet.</p>}
          {doubts.map((doubt) => (
            <p key={doubt} class="sentence">
              {doubt}.
            </p>
          ))}
        </div>
      </form>
      <ol class="cards" aria-label="Calls">
        {log.calls.map((call) => (
          <Call key={call.id} call={call} pageState={pageState} onCancel={() => log.cancel(call)} />
        ))}
      </ol>
    </>
  )
}

function Absence(props: {
  readonly node: ChosenNode | null | undefined
  readonly service: string
  readonly targets: readonly ServiceNode[]
}): VNode {
  const { node, service, targets } = props
  if (targets.length > 0) {
    return (
      <p>
        No answer from <Names of={targets.map(({ name }) => name)} />.
      </p>
    )
  }
  return (
    <p>
      {node ? <Name of={node.name} /> : 'The network'} does not serve <Name of={service} /> now.
    </p>
  )
}

function optionsOf(names: readonly string[]): Option[] {
  return [...new Set(names)].sort(inOrder).map((name) => [name, label(name)])
}

function nodeOptionsOf(
  nodes: readonly ServiceNode[],
  chosen: ChosenNode | null | undefined,
): Option[] {
  const options = nodes.map(({ uuid, name }, index): Option => {
    const hasTwin = nodes[index - 1]?.name === name || nodes[index + 1]?.name === name
    return [uuid, hasTwin ? `${label(name)} (${uuid.slice(0, 6)})` : label(name)]
  })
  if (nodes.length > 1 || chosen === null) options.push(['', 'Any: the least busy one'])
  if (chosen && !nodes.some(({ uuid }) => uuid === chosen.uuid)) {
    options.unshift([chosen.uuid, `${label(chosen.name)} (gone)`])
  }
  return options
}

function Choice(props: {
  readonly name: string
  readonly value: string
  readonly options: readonly Option[]
  readonly onChange: (value: string) => void
}): VNode {
  // Also handles `input`, which fires first. A render between it and `change` would reset the
  // selection.
  const take = (event: Event): void => {
    const { value } = event.currentTarget as HTMLSelectElement
    if (value !== props.value) props.onChange(value)
  }
  return (
    <label>
      {props.name}
      <select aria-label={props.name} value={props.value} onInput={take} onChange={take}>
        {props.options.map(([value, text]) => (
          <option key={value} value={value}>
            {text}
          </option>
        ))}
      </select>
    </label>
  )
}

/** A field that a phone neither corrects nor capitalizes. */
export function Literal(props: {
  readonly id?: string
  readonly name?: string
  readonly value: string
  readonly placeholder: string
  readonly onInput: (value: string) => void
}): VNode {
  return (
    <input
      {...LITERAL}
      id={props.id}
      // As a property, `autocorrect` is a boolean, for which the text `off` is true.
      ref={(input) => input?.setAttribute('autocorrect', 'off')}
      aria-label={props.name}
      placeholder={props.placeholder}
      value={props.value}
      onInput={({ currentTarget }) => props.onInput(currentTarget.value)}
    />
  )
}

function ArgumentInputs({ operator }: { readonly operator: Operator }): VNode {
  const { described } = operator.form
  return (
    <div class="arguments">
      {described?.filled.map((filled, index) => (
        <FieldInputs
          key={index}
          id={`argument-${index}`}
          name={`Argument ${index + 1}`}
          filled={filled}
          showsMistakes={described.showsMistakes}
          onEdit={(name, text) => {
            described.edit(index, name, text)
            operator.update()
          }}
        />
      ))}
    </div>
  )
}

function Arguments({ operator }: { readonly operator: Operator }): VNode {
  const { form } = operator
  const set = (args: readonly string[]): void => {
    form.args = args
    operator.update()
  }

  return (
    <fieldset class="arguments">
      <legend>Arguments: JSON or text, one in each field</legend>
      <ol>
        {form.args.map((word, index) => (
          <li key={index}>
            <Literal
              name={`Argument ${index + 1}`}
              value={word}
              placeholder={index === 0 ? 'Optional, such as {"on":true}' : ''}
              onInput={(typed) => set(form.args.map((each, at) => (at === index ? typed : each)))}
            />
            {form.args.length > 1 && (
              <IconButton
                name="close"
                title={`Remove argument ${index + 1}`}
                onClick={() => set(form.args.filter((_, at) => at !== index))}
              />
            )}
          </li>
        ))}
      </ol>
    </fieldset>
  )
}

function AddField({ operator }: { readonly operator: Operator }): VNode {
  const { form } = operator
  const add = (): void => {
    form.args = [...form.args, '']
    operator.update()
    requestAnimationFrame(() =>
      document.querySelector<HTMLElement>('.arguments li:last-child input')?.focus(),
    )
  }
  return (
    <button type="button" disabled={form.args.length >= ARGUMENTS_MAX} onClick={add}>
      Add a field
    </button>
  )
}

// The form for a call, and the latest calls with their results.

import type { VNode } from 'preact'
import type { ServiceNode, ServiceRow } from '../../shared/operations.ts'
import { IconButton, type PaneProps } from '../parts.tsx'
import { clockTime, counted, inOrder, label, plain } from '../words.ts'
import type { ChosenNode } from './call-form.ts'
import { isOpen, type LoggedCall } from './call-log.ts'
import { type Operator, operatorOf } from './operator.ts'
import { Name, Names, Rows, Tag } from './rows.tsx'

const ARGUMENTS_MAX = 16
/** Without these, phones capitalize `true`, and curl quotes. */
const LITERAL = { autocapitalize: 'off', autocomplete: 'off', spellcheck: false } as const

type ServicesProps = PaneProps & { readonly rows: readonly ServiceRow[] }
type Option = readonly [value: string, text: string]

/** For a page that only shows. */
export function ServiceList({ rows }: ServicesProps): VNode {
  const namesOf = (nodes: readonly ServiceNode[]): string[] => nodes.map(({ name }) => name)
  return (
    <Rows
      rows={rows}
      find="Find a service or a node"
      textOf={({ name, nodes }) => [name, ...namesOf(nodes)].join(' ')}
      troubleOf={() => undefined}
    >
      {({ name, nodes }) => (
        <li key={name}>
          <b>
            <Name of={name} />
          </b>{' '}
          on <Names of={namesOf(nodes).sort(inOrder)} />
          <p>
            <Names of={methodsOf(nodes)} />
          </p>
        </li>
      )}
    </Rows>
  )
}

export function Caller({ viewer, rows }: ServicesProps): VNode {
  const operator = operatorOf(viewer)
  const { form, log } = operator
  const { nodes, targets } = form.settle(rows)
  const { node, request } = form
  const { service, method } = request
  const methods = methodsOf(targets)
  const doubts = log.doubtsAbout(request)
  const isReady = (): boolean =>
    viewer.isConnected && form.settle(rows).targets.length > 0 && form.request.method !== ''
  const change = (act: (value: string) => unknown) => (value: string) => {
    act(value)
    operator.update()
  }
  const submit = (event: Event): void => {
    event.preventDefault()
    // Keys can come faster than the page is drawn.
    if (isReady()) void log.call(form.request, form.node?.name)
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
        <Arguments operator={operator} />
        <div class="spread">
          <button
            type="button"
            disabled={form.args.length >= ARGUMENTS_MAX}
            onClick={({ currentTarget }) => {
              form.args = [...form.args, '']
              operator.update()
              requestAnimationFrame(() =>
                currentTarget.form
                  ?.querySelector<HTMLElement>('.arguments li:last-child input')
                  ?.focus(),
              )
            }}
          >
            Add a field
          </button>
          <button
            type="submit"
            class="primary"
            aria-disabled={!isReady() || log.isBusyWith(request)}
          >
            {doubts.length > 0 ? 'Call anyway' : 'Call'}
          </button>
        </div>
        <div role="alert" class="warn">
          {targets.length === 0 && (
            <p>
              {node ? <Name of={node.name} /> : 'The network'} does not serve <Name of={service} />{' '}
              now.
            </p>
          )}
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
          <Call
            key={call.id}
            call={call}
            isConnected={viewer.isConnected}
            onCancel={() => log.cancel(call)}
          />
        ))}
      </ol>
    </>
  )
}

function methodsOf(nodes: readonly ServiceNode[]): string[] {
  return [...new Set(nodes.flatMap(({ methods }) => methods))]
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
  // An `input` event comes first. The page must not be drawn with the former value between it and `change`.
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

function Literal(props: {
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

function Call(props: {
  readonly call: LoggedCall
  readonly isConnected: boolean
  readonly onCancel: () => void
}): VNode {
  const { call, isConnected } = props
  const { request, nodeName, at, state, values, valueCount, error } = call
  const kind =
    state === 'failed' ? 'bad' : state === 'lost' || state === 'cancelled' ? 'warn' : undefined
  const notes = {
    waiting: isConnected ? '' : 'The call goes on when the connection is back.',
    streaming: `${counted(valueCount, 'value')}, the latest first`,
    ended: `${counted(valueCount, 'value')}, the latest first`,
    done: valueCount === 0 ? 'The method returned nothing.' : '',
    failed: '',
    cancelled: 'The method may have run, wholly or in part.',
    lost: 'The connection to the server was lost. The method may have run or not.',
  }
  return (
    <li class={kind}>
      <div class="spread">
        <code>
          <Name of={`${request.service}.${request.method}`} />(
          <bdi>{plain(request.args.join(', '), 200)}</bdi>)
        </code>
        <span role="status">
          <Tag kind={state === 'done' ? 'good' : kind}>{state}</Tag>
        </span>
      </div>
      <div class="spread">
        <small>
          {nodeName === undefined ? 'Any node' : <Name of={nodeName} />} · {clockTime(at)}
          {state === 'waiting' && ` · ${Math.max(0, Math.floor((Date.now() - at) / 1_000))} s`}
        </small>
        {isOpen(call) && (
          <button type="button" onClick={props.onCancel}>
            {state === 'waiting' ? 'Cancel' : 'Stop'}
          </button>
        )}
      </div>
      {notes[state] !== '' && <p>{notes[state]}</p>}
      {error !== undefined && (
        <p role="alert" class="failure">
          {plain(error, 2_000)}
        </p>
      )}
      {values.length > 0 && (
        // biome-ignore lint/a11y/noNoninteractiveTabindex: Safari scrolls by keyboard only what has the focus.
        <div class="result" tabIndex={0}>
          {values.map(({ text, note }, index) => (
            <div key={valueCount - index} class="shown">
              {note !== undefined && <small>{note}</small>}
              <pre>{plain(text, text.length)}</pre>
            </div>
          ))}
        </div>
      )}
    </li>
  )
}

// Small parts that several panes use.

import type { ComponentChildren, VNode } from 'preact'
import type { ViewModel, ViewNode } from '../shared/view-model.ts'
import type { ChatSession } from './chat-session.ts'
import type { PageState, PageViewModel } from './page-state.ts'
import { formatted, label, type ShownFormat } from './text-formatting.ts'

export interface PaneProps {
  readonly pageState: PageState
  readonly chat: ChatSession
  readonly viewModel: PageViewModel
}

const ICONS = {
  overview: 'M4 4h7v7H4zM13 4h7v7h-7zM4 13h7v7H4zM13 13h7v7h-7z',
  more: 'M4 12h2M11 12h2M18 12h2',
  good: 'M12 3a9 9 0 1 0 .01 0M8 12.5l3 3 5-6',
  alert: 'M12 4l9 16H3zM12 10v4M12 17v.01',
  download: 'M12 4v11M7 10l5 5 5-5M5 20h14',
  closer: 'M10.5 4a6.5 6.5 0 1 0 .01 0M15.5 15.5L20 20M8 10.5h5M10.5 8v5',
  wider: 'M10.5 4a6.5 6.5 0 1 0 .01 0M15.5 15.5L20 20M8 10.5h5',
  earlier: 'M15 6l-6 6 6 6',
  later: 'M9 6l6 6-6 6',
  map: 'M12 3a2.5 2.5 0 1 0 .01 0M5 16a2.5 2.5 0 1 0 .01 0M19 16a2.5 2.5 0 1 0 .01 0M10.5 8l-4 8M13.5 8l4 8M8 18.5h8',
  values: 'M4 4v16h16M8 15l4-5 3 3 5-6',
  history: 'M4 6h16v14H4zM4 11h16M8 3v5M16 3v5',
  operate: 'M4 7h8M17 7h3M4 17h3M12 17h8M14.5 4.5a2.5 2.5 0 1 0 .01 0M9.5 14.5a2.5 2.5 0 1 0 .01 0',
  log: 'M6 3h12v18H6zM9 8h6M9 12h6M9 16h3',
  sealed: 'M6 11h12v9H6zM8.5 11V8a3.5 3.5 0 0 1 7 0v3',
  open: 'M6 11h12v9H6zM8.5 11V7a3.5 3.5 0 0 1 6.8-1.2',
  nodes: 'M4 6h1M9 6h11M4 12h1M9 12h11M4 18h1M9 18h11',
  events: 'M3 12h4l3-7 4 14 3-7h4',
  chat: 'M4 5h16v11H10l-4 4v-4H4z',
  phone: 'M9 3h6a2 2 0 0 1 2 2v14a2 2 0 0 1-2 2H9a2 2 0 0 1-2-2V5a2 2 0 0 1 2-2M11 18h2',
  close: 'M6 6l12 12M18 6L6 18',
  send: 'M12 19V5M6 11l6-6 6 6',
  play: 'M8 5l11 7-11 7z',
  pause: 'M9 5v14M15 5v14',
  back: 'M17 6l-6 6 6 6M7 6v12',
  next: 'M7 6l6 6-6 6M17 6v12',
} as const

export function Icon({ name }: { readonly name: keyof typeof ICONS }): VNode {
  return (
    <svg class="icon" viewBox="0 0 24 24" aria-hidden="true">
      <path d={ICONS[name]} />
    </svg>
  )
}

export function IconButton({
  name,
  title,
  onClick,
}: {
  readonly name: keyof typeof ICONS
  readonly title: string
  readonly onClick: () => void
}): VNode {
  return (
    <button type="button" class="round" aria-label={title} title={title} onClick={onClick}>
      <Icon name={name} />
    </button>
  )
}

/** The status dot of a node, as in the graph. */
export function Dot({
  kind = 'program',
  condition = 'here',
}: Partial<Pick<ViewNode, 'kind' | 'condition'>>): VNode {
  return <span class={`dot ${kind} ${condition}`} />
}

/**
 * One line with an ellipsis in the middle if it does not fit, because long keys often differ only
 * at their end.
 */
export function Clipped({ text }: { readonly text: string }): VNode {
  const [, start, end] = /^(.{12,}?)(.{10})$/su.exec(text) ?? []
  if (start === undefined) return <bdi>{text}</bdi>
  return (
    <bdi class="clipped">
      <span>{start}</span>
      <span>{end}</span>
    </bdi>
  )
}

/** A value with its unit. */
export function Quantity(props: { readonly text: string; readonly format: ShownFormat }): VNode {
  const [value, unit] = formatted(props.text, props.format)
  return (
    <bdi>
      {value}
      {unit && <span class="unit"> {unit}</span>}
    </bdi>
  )
}

/** A part that scrolls, also by keyboard. */
export function Scroller(props: {
  readonly name: string
  readonly class?: string
  readonly children: ComponentChildren
}): VNode {
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: keys scroll it in Safari.
    <section class={`scroll ${props.class ?? ''}`} aria-label={props.name} tabIndex={0}>
      {props.children}
    </section>
  )
}

/** Warnings that a list may be incomplete, with the nodes and groups that the server misses. */
export function Unanswered({ viewModel }: { readonly viewModel: ViewModel }): VNode {
  const names = viewModel.answers?.missing.map(({ name }) => label(name)) ?? []
  const groups = viewModel.unheardGroups?.map((name) => label(name)) ?? []
  return (
    <>
      {names.length > 0 && (
        <p class="hint warn">This may be incomplete: no answer from {names.join(', ')}.</p>
      )}
      {groups.length > 0 && (
        <p class="hint warn">
          Values and files for {groups.join(', ')} are missing, because the server stays out of a
          group with a stream. To get them, name the groups with <code>lyre web --group</code>.
        </p>
      )}
    </>
  )
}

/**
 * Renders text without line breaks inside hyphenated words such as names and flags, unless they are
 * too long for a phone.
 */
export function Unbroken({ text }: { readonly text: string }): VNode {
  const parts = text.split(/(?<!\S)((?=\S*-)\S{2,24})(?!\S)/)
  return (
    <bdi>
      {parts.map((part, index) =>
        index % 2 === 0 ? (
          part
        ) : (
          <span key={index} class="whole">
            {part}
          </span>
        ),
      )}
    </bdi>
  )
}

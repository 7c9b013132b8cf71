// The chat: first a name, then the conversation.

import type { VNode } from 'preact'
import { useRef } from 'preact/hooks'
import type { ChatLine } from './chat-session.ts'
import { Icon, IconButton, type PaneProps, Scroller } from './shared-components.tsx'
import { clockTime, groupsOf, label } from './text-formatting.ts'

const ROOMS_MAX = 100

type ChatProps = PaneProps & { readonly firstRoom: string }

export function ChatPane(props: ChatProps): VNode {
  const { chat, firstRoom } = props
  const { lyre, partner, room } = chat
  const field = useRef<HTMLInputElement>(null)

  const submit = (event: Event): void => {
    event.preventDefault()
    const input = field.current!
    const typed = input.value.trim()
    input.focus()
    if (typed === '' || chat.isJoining) return

    // A refused line stays in the field, so that the user can correct it.
    if (chat.lyre === undefined) {
      input.value = ''
      void chat.join(typed, firstRoom)
    } else if (chat.submit(typed)) input.value = ''
    document.querySelector('.conversation')?.scrollTo(0, 0)
  }

  return (
    <section class="chat" aria-label="Chat">
      <div class="title">
        <h2>
          Chat
          {lyre && (
            <small>
              {' '}
              as <bdi>{label(lyre.name, 20)}</bdi>
            </small>
          )}
        </h2>
        {lyre && <Rooms {...props} />}
        {lyre && <IconButton name="close" title="Leave the chat" onClick={() => chat.leave()} />}
      </div>
      {lyre ? (
        <Scroller name="Conversation" class="conversation">
          <div role="log">
            {chat.lines.map((line) => (
              <Line key={line.id} {...line} />
            ))}
          </div>
        </Scroller>
      ) : (
        <div class="welcome">
          <Icon name="chat" />
          <p>
            Choose a name. This browser then appears on the map, and can talk with everybody here.
          </p>
          <p role="alert" class="warn sentence">
            {chat.error}
          </p>
        </div>
      )}
      <form onSubmit={submit}>
        {/* A new field has neither the unsent line of the last person, nor their steps to undo. */}
        <input
          key={chat.leaveCount}
          ref={field}
          autocomplete="off"
          enterkeyhint="send"
          maxLength={lyre ? 4_000 : 40}
          aria-label={lyre ? 'Message' : 'Your name'}
          placeholder={lyre ? `Write to ${label(partner?.name ?? room, 24)}` : 'Your name'}
        />
        <button type="submit" class="primary" aria-label={lyre ? 'Send' : 'Join'}>
          {lyre ? <Icon name="send" /> : 'Join'}
        </button>
      </form>
    </section>
  )
}

function Rooms({ chat, viewModel, firstRoom }: ChatProps): VNode {
  const { partner, room } = chat
  const rooms = new Set([
    firstRoom,
    ...groupsOf(viewModel.nodes, ROOMS_MAX).map(([name]) => name),
    room,
  ])
  return (
    <select
      aria-label="Write to"
      value={partner ? '' : room}
      onChange={({ currentTarget }) => void chat.enter(currentTarget.value)}
    >
      {partner && <option value="">only {label(partner.name, 20)}</option>}
      {[...rooms].map((name) => (
        <option key={name} value={name}>
          {label(name, 24)}
        </option>
      ))}
    </select>
  )
}

function Line({ at, kind, who, where, text, problem }: ChatLine): VNode {
  if (kind === 'notice')
    return (
      <p class="notice">
        <bdi>{who}</bdi> {text}
      </p>
    )
  return (
    <div class={`said ${kind}`}>
      <small>
        <b>
          <bdi>{who}</bdi>
        </b>{' '}
        · <bdi>{where}</bdi> · {clockTime(at).slice(0, 5)}
      </small>
      <p dir="auto">{text}</p>
      {problem && <small class="warn">{problem}</small>}
    </div>
  )
}

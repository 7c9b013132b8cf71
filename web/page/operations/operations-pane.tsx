// The view in which a user operates the network: services, jobs, maps, files, leaders and feeds.

import type { ComponentChildren, VNode } from 'preact'
import { useLayoutEffect } from 'preact/hooks'
import { queuesOf } from '../../shared/jobs.ts'
import type { Overview } from '../../shared/operations.ts'
import { failureOfQueue } from '../jobs/queue-problems.ts'
import { type PaneProps, Unanswered } from '../shared-components.tsx'
import { plain } from '../text-formatting.ts'
import { CallerLoader } from './caller-loader.tsx'
import { Feeds, troubleOfFeed } from './feeds.tsx'
import { Roles, troubleOfRole } from './leader-roles.tsx'
import type { Trouble } from './list-components.tsx'
import { Maps } from './maps.tsx'
import { troubleOfOffer, withdrawnOf } from './offer-troubles.ts'
import { rowsOf, TOPICS, type Topic, useOperator } from './operations-state.ts'
import { ServiceList } from './service-list.tsx'

const TITLES: Readonly<Record<Topic, string>> = {
  services: 'Services',
  queues: 'Jobs',
  maps: 'Maps',
  roles: 'Leaders',
  feeds: 'Feeds',
  offers: 'Files',
}
/** For each empty topic: a hint, and the module or command that would fill it. */
const EMPTY: Readonly<Record<Topic, readonly [text: string, code: string]>> = {
  services: ['No node serves anything. Programs offer methods with', 'lyre/services'],
  queues: ['No node hosts a queue. Programs hand out work with', 'lyre/jobs'],
  maps: ['No node has a map open. Programs keep their settings with', 'lyre/maps'],
  roles: ['No node takes part in a leader role. Programs elect a leader with', 'lyre/leaders'],
  feeds: ['No node has a feed open. Programs keep entries for absent readers with', 'lyre/feeds'],
  offers: ['No files are offered in the groups of this node. Try', 'lyre share FILE --group GROUP'],
}

export function OperationsPane(props: PaneProps): VNode {
  const operator = useOperator(props.pageState)
  useLayoutEffect(() => {
    if (!operator.isTopicNew) return
    operator.isTopicNew = false
    const heading = document.getElementById(`topic-${operator.topic}`)
    heading?.focus({ preventScroll: true })
    heading?.scrollIntoView()
  })

  const { overview, form } = operator
  const { canAct } = props.viewModel
  const services = rowsOf(overview?.services)
  const queues = queuesOf(services)
  const offers = rowsOf(overview?.offers)
  const roles = rowsOf(overview?.roles)
  const feeds = rowsOf(overview?.feeds)
  const maps = rowsOf(overview?.maps)
  const withdrawn = overview ? withdrawnOf(props.viewModel, offers) : []

  const troubles: Readonly<Record<Topic, readonly Trouble[]>> = {
    services: services.map(() => undefined),
    queues: queues.map((queue) => failureOfQueue(props.viewModel, queue) && 'bad'),
    maps: maps.map(() => undefined),
    roles: roles.map(troubleOfRole),
    feeds: feeds.map(troubleOfFeed),
    offers: [...withdrawn.map((): Trouble => 'bad'), ...offers.map(troubleOfOffer)],
  }

  // The form and the results stay when the last service has gone.
  const hasForm = canAct && overview && (services.length > 0 || form.service !== undefined)
  const contents: Readonly<Record<Topic, ComponentChildren>> = {
    services: hasForm ? (
      <CallerLoader {...props} part="draw" operator={operator} rows={services} />
    ) : (
      services.length > 0 && <ServiceList rows={services} />
    ),
    queues: queues.length > 0 && (
      <CallerLoader {...props} part="drawJobs" operator={operator} rows={services} />
    ),
    maps: maps.length > 0 && <Maps {...props} rows={maps} />,
    roles: roles.length > 0 && <Roles rows={roles} />,
    feeds: feeds.length > 0 && <Feeds rows={feeds} pageState={props.pageState} />,
    offers: troubles.offers.length > 0 && (
      <CallerLoader {...props} part="drawOffers" operator={operator} rows={services} />
    ),
  }

  // A sixth topic crowds a phone, so only a network with a queue gets it.
  const topics = TOPICS.filter(
    (topic) => topic !== 'queues' || queues.length > 0 || topic === operator.topic,
  )

  return (
    <section class="operations" aria-label="Operate">
      <div class="topics">
        {topics.map((topic) => (
          <button
            key={topic}
            type="button"
            aria-current={topic === operator.topic}
            onClick={() => operator.goTo(topic)}
          >
            {TITLES[topic]} <Count troubles={troubles[topic]} />
          </button>
        ))}
      </div>
      <div class="scroll">
        {!canAct && <p class="hint">This page only shows: it allows no calls and no downloads.</p>}
        <Unanswered viewModel={props.viewModel} />
        {topics.map((topic) => (
          <section
            key={topic}
            class={topic === operator.topic ? 'topic current' : 'topic'}
            aria-labelledby={`topic-${topic}`}
          >
            {/* biome-ignore lint/a11y/noNoninteractiveTabindex: keys scroll it in Safari. */}
            <h2 id={`topic-${topic}`} tabIndex={0}>
              {TITLES[topic]}
            </h2>
            {contents[topic] || <Empty topic={topic} overview={overview} />}
          </section>
        ))}
      </div>
    </section>
  )
}

/** Shows the number of rows with problems, or the total number of rows if none has a problem. */
function Count({ troubles }: { readonly troubles: readonly Trouble[] }): VNode {
  const count = troubles.filter(Boolean).length
  if (count === 0) return <small>{troubles.length}</small>
  return (
    <span class={`tag ${troubles.includes('bad') ? 'bad' : 'warn'}`}>
      {count}
      <span aria-hidden="true">!</span>
      <span class="spoken"> with trouble</span>
    </span>
  )
}

function Empty(props: { readonly topic: Topic; readonly overview: Overview | undefined }): VNode {
  const { topic, overview } = props
  const list = overview?.[topic === 'queues' ? 'services' : topic]
  if (typeof list === 'string') return <p class="failure sentence">{plain(list)}</p>
  if (overview?.isEarly !== false) return <p class="hint">Looking…</p>
  const [text, code] = EMPTY[topic]
  return (
    <p class="hint">
      {text} <code>{code}</code>.
    </p>
  )
}

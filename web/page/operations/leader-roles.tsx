// The leader roles of the network, and who leads each.

import type { VNode } from 'preact'
import type { RoleStatus } from '../../../src/libraries/leaders/types.ts'
import { Name, Names, Rows, Tag, type Trouble } from './list-components.tsx'

export function troubleOfRole({ leader, missing, disagreeing }: RoleStatus): Trouble {
  if (leader === undefined) return 'bad'
  return missing.length + disagreeing.length > 0 ? 'warn' : undefined
}

export function Roles({ rows }: { readonly rows: readonly RoleStatus[] }): VNode {
  return (
    <Rows
      rows={rows}
      find="Find a leader role or a contender"
      textOf={({ role, contenders }) => [role, ...contenders].join(' ')}
      troubleOf={troubleOfRole}
    >
      {(row) => <Role key={row.role} row={row} />}
    </Rows>
  )
}

function Role({ row }: { readonly row: RoleStatus }): VNode {
  const { role, leader, contenders, voters, missing, disagreeing } = row
  return (
    <li class={troubleOfRole(row)}>
      <div class="spread">
        <b>
          <Name of={role} />
        </b>
        {leader === undefined ? (
          <Tag kind="bad">No leader</Tag>
        ) : (
          <Tag kind="good">
            <Name of={leader.name} /> leads{leader.term !== undefined && `, term ${leader.term}`}
          </Tag>
        )}
      </div>
      <p>
        Contenders: {contenders.length === 0 ? 'none' : <Names of={contenders} />} · Voters:{' '}
        {voters === 'none' ? voters : <Names of={voters} />}
      </p>
      {missing.length > 0 && (
        <p class="problem">
          Missing {missing.length === 1 ? 'voter' : 'voters'}: <Names of={missing} />
        </p>
      )}
      {disagreeing.length > 0 && (
        <p class="problem">
          Other voters or another lease on <Names of={disagreeing} />: use the same everywhere.
        </p>
      )}
      {leader === undefined && <p class="problem">{whyNoLeader(row)}</p>}
    </li>
  )
}

export function whyNoLeader({ contenders, voters, missing }: RoleStatus): string {
  if (contenders.length === 0) return 'No node wants to lead. Start a contender.'
  const needed = Math.floor(voters.length / 2) + 1
  if (voters === 'none' || voters.length - missing.length >= needed) return 'An election is due.'
  return `A leader needs ${needed} of the ${voters.length} voters.`
}

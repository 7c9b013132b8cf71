// Hides the values of the program's secrets in a record, because each member can read the log.
// Spec: log.md 5.10.

import { convertedJsonFor, type LogFields } from '../../../protocol/log/fields.ts'
import { ownSecretsHider } from '../../base/secret-redaction.ts'

interface Content {
  readonly text?: string
  readonly fields?: LogFields | undefined
}

/** Returns a record with `$NAME` in place of each value. The given one stays unchanged. */
export function withoutSecrets<Given extends Content>(record: Given): Given {
  const hide = ownSecretsHider()
  if (hide === undefined) return record
  const { text = '', fields } = record
  return { ...record, text: hide(text), fields: fields && hideInFields(fields, hide) }
}

/** Fields without a secret are not copied, so diagnostics channels get their errors as errors. */
function hideInFields(fields: LogFields, hide: (text: string) => string): LogFields {
  let hasSecret = false
  const json = convertedJsonFor(fields, (text) => {
    const hidden = hide(text)
    hasSecret ||= hidden !== text
    return hidden
  })
  return hasSecret ? JSON.parse(json) : fields
}

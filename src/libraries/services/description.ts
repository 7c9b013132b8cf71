// Describes the methods of a service.

import type { MethodDescription } from '../../../protocol/descriptions/descriptions.ts'
import { jsonSchemaOf } from '../kit.ts'
import { type AnyService, optionsOf } from './service.ts'

/** The methods whose arguments have a validator. */
export function describeMethods(service: AnyService): MethodDescription[] {
  return Object.keys(service.methods).flatMap((method) => {
    const validator = optionsOf(service, method).arguments
    return validator ? [{ service: service.name, method, schema: jsonSchemaOf(validator) }] : []
  })
}

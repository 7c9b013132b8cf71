// The controls on the cards, as the server describes them to the page.

/** What a control can pass to its method. */
export type ControlValue = boolean | number | string | null | readonly ControlValue[]

export interface ControlOption {
  readonly value: ControlValue
  readonly title: string
}

/** A `number` is typed. A `slider` has both limits and a step, and can be typed too. */
export interface NumberInput {
  readonly kind: 'slider' | 'number'
  readonly min?: number | undefined
  readonly max?: number | undefined
  readonly step?: number | undefined
  /** Whether the numbers between the steps of a slider are valid too. */
  readonly isContinuous?: true
}

/** How the user chooses the argument. A button calls its method without one. */
export type ControlInput =
  | { readonly kind: 'switch' | 'button' }
  | { readonly kind: 'text' }
  | { readonly kind: 'choice' | 'checks'; readonly options: readonly ControlOption[] }
  | NumberInput

/** A value with the method of its node that changes it. */
export interface Control {
  readonly node: string
  /** The key of the row that has its state, if there is one. */
  readonly key: string
  readonly title: string
  readonly description?: string | undefined
  readonly unit?: string | undefined
  readonly input: ControlInput
  readonly isSecret?: boolean | undefined
  /** The whole of a text or a list, of which a row may have only a part. */
  readonly value?: unknown
  /** `SERVICE.METHOD`. */
  readonly call: string
  /** Missing while the node does not serve the method. */
  readonly target?: { readonly service: string; readonly method: string } | undefined
  /** Whether a tab has the right to call the method. */
  readonly isAllowed: boolean
}

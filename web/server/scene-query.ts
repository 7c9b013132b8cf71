// The types of the fields of a query for a scene.

import { BOOLEAN, COUNT, type Field, field, objectOf, TEXT } from '../../src/pipe/shapes.ts'

const TIME = field('a number', Number.isFinite)
const MOVE = field('1 or -1', (value) => value === 1 || value === -1)

/** Checks a `SceneQuery`. */
export const SCENE_QUERY: Field = objectOf({
  optional: { node: TEXT, group: TEXT, at: TIME, step: COUNT, move: MOVE, withMessages: BOOLEAN },
})

// Writes the examples as JavaScript to dist-examples/. `npm run check` checks their types.
// They stay inside the package, so their imports of 'lyre' find the build in dist/.

import { buildSync } from 'esbuild'

buildSync({ entryPoints: ['examples/*.ts'], outdir: 'dist-examples', target: 'node20.19' })

import { forJest } from '../../scripts/matrix/page-app.ts';
import { blockOf } from './recipes/recipe.js';
import { compile, temporaryFolder } from './run.js';

/** Adds the tests of the guide's `orders.spec.ts`, for a reader who has moved the registration to `AppModule`. */
async function importOrdersSpec(): Promise<void> {
  const orders = blockOf('docs/getting-started.md', 'src/orders.ts').replaceAll(/^.*\.forRoot\(.*$/gm, '');
  await using folder = await temporaryFolder();
  await folder.write('orders.js', compile(orders));
  await import(await folder.write('spec.js', compile(forJest(blockOf('docs/testing.md', 'src/orders.spec.ts')))));
}

await importOrdersSpec();

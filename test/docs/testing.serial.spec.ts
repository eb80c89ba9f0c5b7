import { importGuideSpec } from './guide-spec.js';

await importGuideSpec('docs/testing.md', 'src/invoices.spec.ts');

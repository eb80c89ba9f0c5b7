import { importGuideSpec } from './guide-spec.js';

await importGuideSpec('docs/testing.md', 'src/reports.spec.ts');

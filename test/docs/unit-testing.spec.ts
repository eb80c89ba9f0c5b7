import { importGuideSpec } from './guide-spec.js';

await importGuideSpec('shop/src/reports.spec.ts');

import vm from 'node:vm';
import { refuseWindows } from '../../../testkit/refuse-windows.mjs';
import { setUpSharedServers } from './shared-servers.mjs';

/** Checks what `npm test` takes care of, because an IDE starts Jest directly. Then sets up the shared servers. */
export default async function globalSetup() {
  refuseWindows();
  if (!('SourceTextModule' in vm)) {
    throw new Error(
      'The specs are ES modules, which Jest loads only with a flag. Run `npm test -- <spec>`. ' +
        'In an IDE, set NODE_OPTIONS=--experimental-vm-modules, and run `npm run build` first.',
    );
  }
  await setUpSharedServers();
}

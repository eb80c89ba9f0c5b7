// Preloaded into each shop process to fake its host name, so that each seems to run on its own machine.
import { syncBuiltinESMExports } from 'node:module';
import os from 'node:os';

os.hostname = () => process.env.SHOP_HOST ?? 'shop';
syncBuiltinESMExports();

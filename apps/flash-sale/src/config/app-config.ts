import { hostname } from 'node:os';
import { plainToInstance, Transform } from 'class-transformer';
import { IsIn, IsOptional, IsPort, IsString, Matches, validateSync } from 'class-validator';

/** The environment variables that this app reads, and what each is without one. To read them, inject this class. */
export class AppConfig {
  /** A URL, or the path of a socket. */
  @Matches(/^(rediss?:\/\/|\/)[^/]/, { message: 'must be an address like redis://127.0.0.1:6379' })
  readonly REDIS_URL: string = 'redis://127.0.0.1:6379';

  /** In front of every key that this app writes to Redis. */
  @Matches(/^[\w.:-]+$/, { message: 'must consist of letters, digits and . : - _' })
  readonly REDIS_PREFIX: string = 'flash-sale';

  /** MariaDB or MySQL. */
  @Matches(/^(mysql|mariadb)[\w+]*:\/\/[^/]+\/./, {
    message: 'must be an address like mysql://user:password@127.0.0.1:3306/flash_sale',
  })
  readonly DATABASE_URL: string = 'mysql://root@127.0.0.1:3306/flash_sale';

  /** 0: any free port. */
  @Transform(({ value }: { value: string }) => value.replace(/^0+(?=\d)/, ''))
  @IsPort({ message: 'must be a number from 0 to 65535' })
  readonly PORT: string = '3000';

  /** `off` lets this node bypass the unique index and the condition on the stock, to show what a lock covers by itself. */
  @IsOptional()
  readonly FLASH_SALE_SAFETY_NETS?: string;

  /** The ids of new orders, except queued ones. The default is `number` in a database of 8073787, and `uuid` in any other. */
  @IsOptional()
  @IsIn(['uuid', 'number'], { message: 'must be uuid or number' })
  readonly ORDER_IDS?: string;

  /** Of the user `admin`, who may see the locks. Without one, only this machine may. */
  @IsOptional()
  readonly ADMIN_PASSWORD?: string;

  /** What this node is called where several are shown. */
  @IsString()
  readonly NODE_NAME: string = `${hostname()}:${process.pid}`;

  /** Where the demo listens for the buttons of the page. Without it, there are none. */
  @IsOptional()
  @Matches(/^http:\/\/[^/]/, { message: 'must be an address like http://127.0.0.1:4000' })
  readonly DEMO_CONTROL_URL?: string;
}

/** An empty variable counts as none: that is how Docker Compose and shells pass on what isn't set. */
export function readConfig(env: NodeJS.ProcessEnv = process.env): AppConfig {
  const set = Object.fromEntries(Object.entries(env).filter(([, value]) => value));
  const config = plainToInstance(AppConfig, set);
  const errors = validateSync(config, { whitelist: true, stopAtFirstError: true });
  if (errors.length === 0) return config;
  const wrong = errors.map(({ property, constraints = {} }) => `${property} ${Object.values(constraints).join(', ')}`);
  throw new Error(`Wrong configuration: ${wrong.join('; ')}`);
}
